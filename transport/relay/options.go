package relay

import (
	"errors"
	"sync/atomic"
	"time"
)

const (
	// DefaultHalfClose is the default of Options.HalfClose.
	DefaultHalfClose = 10 * time.Minute
	// lastWords bounds the delivery of what a peer sent before it stopped taking bytes, such as an error page.
	lastWords = time.Second
)

// Why a relay resets its connections.
var (
	ErrIdle       = errors.New("no bytes moved within the idle timeout")
	ErrHalfClosed = errors.New("one side has closed, and no bytes moved within the half-close timeout")
)

// Options are the limits of one relay.
type Options struct {
	Idle      time.Duration // longest silence in both directions; 0: only TCP keep-alive ends a silent relay
	HalfClose time.Duration // longest silence after one direction has ended; 0: DefaultHalfClose
	Up, Down  Flow          // from the client, and to the client
}

// Flow limits and counts one direction. Relays may share both fields, and both may be nil.
type Flow struct {
	Limit *Limiter
	Bytes *atomic.Int64
}
