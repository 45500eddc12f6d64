package traffic

import (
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

// read reads one frame of op 1, and no byte after it.
func (rr *requestReader) read(r io.Reader) (request, error) {
	buf := make([]byte, 128)
	if _, err := io.ReadFull(r, buf[:wire.HeaderSize]); err != nil {
		return request{}, err
	}
	h, err := wire.ParseHeader(buf)
	if err != nil {
		return request{}, err
	}
	if h.PayloadLen > largeFrame {
		defer rr.large.Add(-1)
		if rr.large.Add(1) > maxLarge {
			return request{}, errManyLarge
		}
	}
	payload, err := wire.ReadPayload(r, h, buf)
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
	return request{string(q.Service), string(q.Field), string(q.Token), wire.HeaderSize + h.PayloadLen}, nil
}
