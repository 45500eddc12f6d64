package binlog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/binlogevent"
)

func sample(t testing.TB, name string) []byte {
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func transactions(data []byte) (all []Transaction, err error) {
	r, err := NewReader(bytes.NewReader(data))
	for err == nil {
		var t Transaction
		if t, err = r.Next(); err == nil {
			all = append(all, t)
		}
	}
	return all, err
}

func TestTransactionsAreTheServers(t *testing.T) {
	all, err := transactions(sample(t, "kinds.bin"))
	var got []byte
	for _, x := range all {
		got = fmt.Appendln(got, x.From, x.GTID)
	}
	if err != io.EOF || !bytes.Equal(got, sample(t, "kinds.txt")) {
		t.Fatalf("%v after\n%s", err, got)
	}
}

func TestEveryCutAndFlip(t *testing.T) {
	data := sample(t, "kinds.bin")
	all, _ := transactions(data)
	for whole, x := range all[:6] {
		for at := x.From + 1; at < x.To; at++ {
			if got, err := transactions(data[:at]); !errors.Is(err, ErrTruncated) || len(got) != whole {
				t.Fatalf("cut at %d: %d transactions, %v", at, len(got), err)
			}
			data[at] ^= 0x10
			if got, err := transactions(data); err == io.EOF || len(got) != whole {
				t.Fatalf("flip at %d: %d transactions, %v", at, len(got), err)
			}
			data[at] ^= 0x10
		}
	}
}

func TestEncryptedLog(t *testing.T) {
	data := sample(t, "kinds.bin")
	r, _ := NewReader(bytes.NewReader(data))
	data[len(r.Header())+4] = binlogevent.StartEncryption
	if _, err := transactions(data); !errors.Is(err, ErrEncrypted) {
		t.Fatal(err)
	}
}

// FuzzCopy checks that a selection of transactions is a binary log of exactly those transactions.
func FuzzCopy(f *testing.F) {
	data := sample(f, "kinds.bin")
	f.Add(data)
	r, _ := NewReader(bytes.NewReader(data))
	unchecked := bytes.Clone(data)
	unchecked[len(r.Header())-5] = 0 // no checksums, so that changed events are decoded
	f.Add(unchecked)
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := NewReader(bytes.NewReader(data))
		if err != nil {
			return
		}
		odd := func(x Transaction) bool { return x.GTID.Seq%2 == 1 }
		selection := bytes.NewBuffer(bytes.Clone(r.Header()))
		var want []Transaction
		for x, err := r.Copy(selection, odd); err == nil; x, err = r.Copy(selection, odd) {
			if odd(x) {
				want = append(want, x)
			}
		}
		got, _ := transactions(selection.Bytes())
		if !slices.EqualFunc(got, want, func(a, b Transaction) bool { return a.GTID == b.GTID && a.To-a.From == b.To-b.From }) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}
