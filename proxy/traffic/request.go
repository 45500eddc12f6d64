package traffic

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/wire"
)

// A frame may have 512 KiB, and its sender is not yet authenticated. So only a few large frames are read at once.
const (
	largeFrame = 4 << 10
	maxLarge   = 16
)

var errManyLarge = errors.New("too many frames above 4 KiB are arriving")

type request struct {
	service, field, token string
	size                  int // of the frame, in bytes
}

type requestReader struct{ large atomic.Int32 }

// read reads one frame of op 1, and no byte after it. head is a copy of the unread header.
func (rr *requestReader) read(r io.Reader, head []byte) (request, error) {
	h, err := wire.ParseHeader(head)
	if err != nil {
		return request{}, err
	}
	if h.PayloadLen > largeFrame {
		defer rr.large.Add(-1)
		if rr.large.Add(1) > maxLarge {
			return request{}, errManyLarge
		}
	}
	frame := make([]byte, wire.HeaderSize+h.PayloadLen)
	if _, err := io.ReadFull(r, frame); err != nil {
		return request{}, err
	}
	return decode(frame)
}

// decode leaves the whole frame of op 1 unchanged.
func decode(frame []byte) (request, error) {
	h, err := wire.ParseHeader(frame)
	if err != nil {
		return request{}, err
	}
	payload, err := wire.ReadPayload(bytes.NewReader(frame[wire.HeaderSize:]), h, nil)
	if err != nil {
		return request{}, err
	}
	q, err := wire.DecodeTrafficRequest(payload)
	if err != nil {
		return request{}, err
	}
	if q.Operation != wire.TrafficProxyDataOp {
		return request{}, fmt.Errorf("traffic operation %d is unknown", q.Operation)
	}
	return request{string(q.Service), string(q.Field), string(q.Token), len(frame)}, nil
}
