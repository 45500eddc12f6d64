package core

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"time"
)

// A receiver that has lost its source connects again up to 2 s after the network's return, because TCP repeats its request after
// a second, and the receiver pauses for another. A lossless primary's commits wait that long. So the agent watches for the return.

const (
	// dialAgain exceeds the round trip to a distant server, which logs each needless connection.
	dialAgain = 150 * time.Millisecond
	// knockTimeout is how long a network may take to answer. A source that has answered nothing for that long is cut off.
	knockTimeout = 500 * time.Millisecond
)

// hurryReceiver restarts a connecting receiver when its source, which was cut off, answers again.
func (o *Roles) hurryReceiver(ctx context.Context, h hearing, may Turn) error {
	w := &o.source
	if w.reached { // the source logs each connection without a login
		return nil
	}
	err := knock(ctx, net.JoinHostPort(h.SourceHost, strconv.Itoa(int(h.SourcePort))))
	if errors.Is(err, context.DeadlineExceeded) || os.IsTimeout(err) {
		w.cutOff = true
		return nil
	}
	if !w.cutOff || err != nil { // the receiver reports a refusal, and retries by itself
		w.cutOff, w.reached = false, true
		return nil
	}
	return o.reconnect(ctx, h, may, func(r *Replication) bool {
		w.cutOff, w.reached = false, true
		if !r.Connecting() { // MariaDB shows Preparing between its login and its dump
			return false
		}
		o.s.Log.Info("the source can be reached again: connecting at once", "source", r.Source())
		return true
	})
}

// knock opens a connection, and closes it.
func knock(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, knockTimeout)
	defer cancel()
	conn, _, err := dialer.Dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}

// aboutToReceive reports whether a receiver that has just reconnected will get further transactions, whose acknowledgement
// ends every wait. A repeated acknowledgement would only make MariaDB search its binary log once more.
// It says so once for each silence, because the receiver may be stuck.
func (o *Roles) aboutToReceive(ctx context.Context, source *Session, r *Replication) (bool, error) {
	h := o.source.last()
	since := h.moved.UnixNano()
	if r.SourceUUID != "" || h.silence() < NetTimeout*time.Second || o.source.awaited.Swap(since) == since {
		return false, nil
	}
	text, err := o.steps.Logged(ctx, source)
	if err != nil {
		return false, err
	}
	logged, err := o.steps.ParsePosition(text)
	return err == nil && errors.Is(RequireReceived(r, logged), ErrNotReceived), err
}
