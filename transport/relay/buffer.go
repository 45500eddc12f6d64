package relay

import "sync"

const (
	// BufferSize is the most that [Join] reads or writes in one call, in bytes.
	BufferSize = 256 << 10
	smallSize  = 32 << 10
	// maxLarge bounds the large buffers in use, because a stalled receiver holds its buffer.
	maxLarge = 128
)

var (
	small      = sync.Pool{New: func() any { return new([smallSize]byte) }}
	large      = sync.Pool{New: func() any { return new([BufferSize]byte) }}
	largeInUse = make(chan struct{}, maxLarge)
)

func getBuffer(bulk bool) []byte {
	if bulk {
		select {
		case largeInUse <- struct{}{}:
			return large.Get().(*[BufferSize]byte)[:]
		default:
		}
	}
	return small.Get().(*[smallSize]byte)[:]
}

func putBuffer(b []byte) {
	if len(b) == smallSize {
		small.Put((*[smallSize]byte)(b))
		return
	}
	large.Put((*[BufferSize]byte)(b))
	<-largeInUse
}
