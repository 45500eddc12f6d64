package atrest_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/atrest"
)

func keyringWith(name, hexByte string) string {
	return `{"version":"1.0","elements":[{"user":"","data_id":"` + name + `","data_type":"AES","data":"` + strings.Repeat(hexByte, 32) + `","extension":[]}]}`
}

func TestAddingKeysLosesNone(t *testing.T) {
	ring, err := atrest.ParseKeyring([]byte(keyringWith("INNODBKey-new", "AA")))
	must(t, err)
	path := fileWith(t, keyringWith("old", "BB"))
	must(t, ring.AddTo(path, -1, -1))
	must(t, ring.AddTo(path, -1, -1))
	both, err := atrest.Source{File: path}.Keyring()
	if fmt.Sprintf("%+v", both) != "keyring(2 keys)" || string(both.InnoDB().Text()) != string(ring.Text()) {
		t.Errorf("got %s, %v", both.Text(), err)
	}
	for _, content := range []string{keyringWith("INNODBKey-new", "CC"), "Keyring file version:2.0EOF", `{"path":"/keys"}`} {
		path := fileWith(t, content)
		unfit, refusal := ring.Fits(path), ring.AddTo(path, -1, -1)
		if after, err := os.ReadFile(path); unfit == nil || refusal == nil || string(after) != content {
			t.Errorf("%s became %s: %v, %v, %v", content, after, unfit, refusal, err)
		}
	}
}

func FuzzKeyring(f *testing.F) {
	f.Add(keyringWith("name", "AA"))
	f.Add("Keyring file version:2.0\x28" + strings.Repeat("\x00", 39) + "EOF")
	f.Fuzz(func(t *testing.T, text string) {
		if ring, err := atrest.ParseKeyring([]byte(text)); err == nil {
			if again, err := atrest.ParseKeyring(ring.Text()); err != nil || fmt.Sprint(again) != fmt.Sprint(ring) {
				t.Errorf("%v became %v: %v", ring, again, err)
			}
		}
	})
}
