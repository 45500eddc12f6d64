package crypt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/zerokeeper/zero/agent/backup/store"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// pair returns a new public key, and the Keys that have only its private key.
func pair() (recipient string, reader *Keys) {
	keyFile, recipient, err := Generate()
	return must(recipient, err), must(reader.With(keyFile))
}

func TestEachRecipientReads(t *testing.T) {
	a, first := pair()
	b, second := pair()
	c, stranger := pair()
	writer := must(New([]string{b, a, b}))
	object := must(writer.Seal([]byte("rows")))
	for _, k := range []*Keys{first, second, must(stranger.With(second.Identities()))} {
		if got, err := k.Unseal(object); string(got) != "rows" || err != nil || k.Reads(writer.Recipients()) != nil {
			t.Errorf("%q, %v", got, err)
		}
	}
	for _, k := range []*Keys{nil, writer, stranger} {
		if _, err := k.Unseal(object); !errors.Is(err, ErrNoKey) || errors.Is(err, store.ErrCorrupt) {
			t.Error(err)
		}
	}
	if text := fmt.Sprint(stranger.Reads(writer.Recipients())); !strings.Contains(text, a) || !strings.Contains(text, b) || !strings.Contains(text, c) {
		t.Error(text)
	}
	if _, err := first.Unseal(object[:len(object)-1]); !errors.Is(err, store.ErrCorrupt) {
		t.Error(err)
	}
	if writer.Recipients() != must(New([]string{a, b})).Recipients() || bytes.Count(object, []byte("\n-> ")) != 2 {
		t.Errorf("the order or a repetition of the recipients counts: %q", object)
	}
}

func TestWriterReadsOnlyItsOwnObject(t *testing.T) {
	recipient, _ := pair()
	writer := must(New([]string{recipient}))
	object, own, err := writer.Encrypt(strings.NewReader("rows"))
	if got := must(own.Unseal(must(io.ReadAll(must(object, err))))); string(got) != "rows" {
		t.Errorf("%q", got)
	}
	if _, err := own.Unseal(must(writer.Seal([]byte("other rows")))); err == nil {
		t.Error("one object's key reads another")
	}
}

func TestKeyFileSuitsAge(t *testing.T) {
	keyFile, recipient, err := Generate()
	identities := must(age.ParseIdentities(strings.NewReader(must(keyFile, err))))
	object := must(must(New([]string{recipient})).Seal([]byte("rows")))
	if got := must(io.ReadAll(must(age.Decrypt(bytes.NewReader(object), identities...)))); string(got) != "rows" {
		t.Errorf("%q", got)
	}
}

func TestNoTextHasThePrivateKey(t *testing.T) {
	recipient, reader := pair()
	secret := reader.Identities()
	texts := []string{fmt.Sprintf("%v %+v %#v %s", reader, reader, reader, reader)}
	for _, bad := range [][]string{{secret}, {strings.ToLower(secret)}, {secret[20:]}, {recipient[:61]}, {""}, {None, recipient}, make([]string, 17)} {
		_, err := New(bad)
		texts = append(texts, err.Error())
	}
	for _, bad := range []string{"", "# nothing", recipient, secret[:70], secret + "x"} {
		_, err := reader.With(bad)
		texts = append(texts, err.Error())
	}
	for _, text := range texts {
		if strings.Contains(strings.ToUpper(text), secret[30:40]) {
			t.Error(text)
		}
	}
}

func TestAdmit(t *testing.T) {
	storage := must(store.Open(store.Config{Location: t.TempDir()}))
	recipient, _ := pair()
	for i, c := range []struct {
		recipients []string
		group      string
		want       error
	}{{nil, "a", nil}, {[]string{recipient}, "a", nil}, {nil, "a", ErrPlainText}, {nil, "b", nil}, {[]string{None}, "a", nil}} {
		if err := must(New(c.recipients)).Admit(t.Context(), storage, c.group); !errors.Is(err, c.want) {
			t.Errorf("%d: %v", i, err)
		}
	}
	if err := (*Keys)(nil).Admit(t.Context(), storage, "a"); !errors.Is(err, ErrPlainText) {
		t.Error(err)
	}
}
