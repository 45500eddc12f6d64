package feed

import (
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const flushAt = 32 << 10 // bytes

// writer cuts payloads of any size into the client's packets. The server's packets would not do, because the proxy adds
// heartbeats and semi-sync's two bytes.
type writer struct {
	client *link.Link
	seq    byte
	buf    []byte

	left int64 // bytes that the payload still lacks
	room int   // bytes that the packet still lacks
	full bool  // the packet has the largest size, so another follows
}

// begin starts a packet for the remaining bytes of a payload.
func (w *writer) begin(size int64) {
	w.left, w.room, w.full = size, int(min(size, packet.MaxPayload)), size >= packet.MaxPayload
	w.buf = le.AppendUint32(w.buf, uint32(w.room)|uint32(w.seq)<<24)
	w.seq++
}

// write adds to the payload.
func (w *writer) write(b []byte) error {
	if int64(len(b)) > w.left {
		return fmt.Errorf("%w: an event is longer than its header says", packet.ErrMalformed)
	}
	for len(b) > 0 {
		n := min(len(b), w.room, flushAt)
		w.buf, b = append(w.buf, b[:n]...), b[n:]
		if w.left, w.room = w.left-int64(n), w.room-n; w.room == 0 && w.full {
			w.begin(w.left)
		}
		if len(w.buf) >= flushAt {
			if err := w.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// payload writes a whole payload.
func (w *writer) payload(b []byte) error {
	w.begin(int64(len(b)))
	return w.write(b)
}

func (w *writer) flush() error {
	b := w.buf
	w.buf = b[:0]
	if len(b) == 0 {
		return nil
	}
	return w.client.Write(b)
}
