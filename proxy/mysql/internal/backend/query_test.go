package backend

import (
	"bytes"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// recorded is a connection whose answers are given in advance.
type recorded struct {
	net.Conn
	answers io.Reader
}

func (r recorded) Read(p []byte) (int, error) { return r.answers.Read(p) }

func TestReadRowsKeepsHowTheConnectionEnded(t *testing.T) {
	oneColumn := packet.AppendPacket(nil, 1, []byte{1})
	for _, end := range []error{syscall.ECONNRESET, net.ErrClosed, io.EOF} {
		for _, before := range [][]byte{nil, oneColumn} {
			b := &Conn{Link: link.New(recorded{answers: io.MultiReader(bytes.NewReader(before), iotest.ErrReader(end))}, 64)}
			if _, _, err := b.ReadRows(1); !errors.Is(err, end) {
				t.Errorf("after %d bytes: %v, want %v", len(before), err, end)
			}
		}
	}
}

func TestAPartlyReadAnswerIsNotTolerated(t *testing.T) {
	twoColumns := packet.AppendPacket(nil, 1, []byte{2})
	b := &Conn{Link: link.New(recorded{answers: bytes.NewReader(twoColumns)}, 64)}
	if _, _, err := b.ReadRows(1); err == nil || errors.Is(err, packet.ErrMalformed) {
		t.Errorf("got %v, want an error that closes the connection", err)
	}
}
