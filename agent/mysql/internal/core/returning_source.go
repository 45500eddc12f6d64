package core

import (
	"context"
	"net"
	"strconv"
	"sync"
	"time"
)

// A receiver that has lost its source connects again up to 2 s after the network's return, because TCP repeats its request after
// a second, and the receiver pauses for another. A lossless primary's commits wait that long. So the agent watches for the return.

const (
	knockEvery = 100 * time.Millisecond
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
	if err == context.DeadlineExceeded {
		w.cutOff = true
		return nil
	}
	if !w.cutOff || err != nil { // the receiver reports a refusal, and retries by itself
		w.cutOff, w.reached = false, true
		return nil
	}
	return o.reconnect(ctx, h, may, func(r *Replication) bool {
		w.cutOff, w.reached = false, true
		if r.IORunning == "Yes" {
			return false
		}
		o.s.Log.Info("the source can be reached again: connecting at once", "source", r.Source())
		return true
	})
}

// knock returns the result of the first of several overlapping connections, or context.DeadlineExceeded if none gets an answer.
func knock(ctx context.Context, address string) error {
	var dialing sync.WaitGroup
	defer dialing.Wait()
	dials, cancel := context.WithCancel(ctx)
	defer cancel()
	const tries = int(knockTimeout / knockEvery)
	results := make(chan error, tries)
	for range tries {
		dialing.Go(func() {
			conn, _, err := dialer.Dial(dials, "tcp", address)
			if err == nil {
				err = conn.Close()
			}
			results <- err
		})
		select {
		case err := <-results:
			return err
		case <-time.After(knockEvery):
		}
	}
	return context.DeadlineExceeded
}
