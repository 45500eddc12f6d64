package stream

import (
	"errors"
	"strings"
	"unicode"

	"github.com/zerokeeper/zero/transport/clip"
)

var (
	// ErrNotOpened means that no byte of the stream reached a target. The caller may try again anywhere.
	ErrNotOpened = errors.New("the stream was not opened")
	// ErrReset means that the far end aborted the stream.
	ErrReset = errors.New("the far end reset the stream")
	// ErrProtocol means that the peer sent bytes that the protocol does not allow.
	ErrProtocol = errors.New("the peer broke the stream protocol")
	// ErrKey means that the two ends of a connection share no key.
	ErrKey = errors.New("the peer did not prove the connection's key")

	errPoolClosed = errors.New("the pool is closed")
	errRecalled   = errors.New("the open was recalled")
	errUnanswered = errors.New("the handler left the stream unanswered")
)

// Code is the kind of a refusal.
type Code uint8

// The values travel on the wire.
const (
	Failed      Code = iota // any other cause
	Forbidden               // a rule forbids the stream
	Unreachable             // the target did not accept a connection
	Offline                 // the target's client is not logged in
	Moved                   // the route is out of date, and another attempt may succeed
)

// Refusal is the far end's answer to an open that it did not carry out. It matches ErrNotOpened.
type Refusal struct {
	Code   Code
	Reason string
}

func (r *Refusal) Error() string { return r.Reason }

// Is reports whether target is ErrNotOpened.
func (r *Refusal) Is(target error) bool { return target == ErrNotOpened }

const maxReason = 512

// reasonOf is the text of err for the peer. A relayed reset keeps its text.
func reasonOf(err error) []byte {
	text := strings.TrimPrefix(err.Error(), ErrReset.Error()+": ")
	return []byte(clip.Head(text, maxReason))
}

// printable makes a peer's reason safe for a log.
func printable(reason []byte) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, string(reason))
}
