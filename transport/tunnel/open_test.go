package tunnel

import (
	"bytes"
	"testing"
)

func TestOpenLayout(t *testing.T) {
	const data = "\x07\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x01" + "\x01\x00\x00\x00t\x03\x00\x00\x00tcp\x03\x00\x00\x00a:1\x03\x00\x00\x00b:2"
	want := Open{Epoch: 7, Created: 5, Hops: 1, Transfer: "t", Network: "tcp", Address: "a:1", Source: "b:2"}
	if got, err := DecodeOpen([]byte(data + "later")); err != nil || got != want {
		t.Errorf("decoded %+v, %v", got, err)
	}
	want.Local = "c:3"
	if got, err := DecodeOpen([]byte(data + "\x03\x00\x00\x00c:3later")); err != nil || got != want {
		t.Errorf("decoded %+v, %v", got, err)
	}
	for n := range len(data) {
		if _, err := DecodeOpen([]byte(data[:n])); err == nil {
			t.Errorf("the first %d bytes were accepted", n)
		}
	}
}

func FuzzDecodeOpen(f *testing.F) {
	f.Add(Open{Epoch: 9, Transfer: "ssh", Network: "tcp", Address: "[::1]:22"}.Encode())
	f.Add(bytes.Repeat([]byte{0xff}, 32))
	f.Fuzz(func(t *testing.T, data []byte) {
		if o, err := DecodeOpen(data); err == nil && !bytes.HasPrefix(data, o.Encode()) {
			t.Errorf("%q became %+v", data, o)
		}
	})
}
