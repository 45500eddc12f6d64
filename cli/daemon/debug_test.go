package daemon

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"testing"
)

// Random lines do not compress, so both the buffer and the frame cut them.
func TestNewestLinesFitIntoAFrame(t *testing.T) {
	var recent recentLog
	for i := range 20_000 {
		fmt.Fprintf(&recent, "line %s %d\n", rand.Text(), i)
	}
	if n := len(recent.lines()); n < recentBytes/2 || n > recentBytes {
		t.Errorf("%d bytes are kept", n)
	}
	for tail, end := range map[bool]string{true: " 19999\n", false: " bytes\n"} {
		packed, err := pack(bytes.Repeat(recent.lines(), 3), tail)
		if err != nil || len(packed) > packedBytes {
			t.Fatalf("%d bytes, %v", len(packed), err)
		}
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil || !strings.HasPrefix(string(text), "line ") || !strings.HasSuffix(string(text), end) {
			t.Errorf("tail %v: %v, %q … %q", tail, err, text[:20], text[len(text)-20:])
		}
	}
}
