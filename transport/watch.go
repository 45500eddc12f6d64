package transport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Watch follows changes (see [api.Watch]) and calls each for every line, on
// this goroutine. It returns when ctx ends, each fails or the keepers refuse.
// If a keeper is lost or has no leader, Watch resumes at the next endpoint
// without gaps or duplicates. The first line from each keeper has Begin set. A
// client with one endpoint stays at that keeper.
//
// [api.ErrCompacted] means that the next changes are gone, perhaps because each
// was too slow. Read the state linearizably and watch from that answer's index.
func (c *Client) Watch(ctx context.Context, r api.WatchRequest, each func(api.WatchLine) error) error {
	w := &watcher{client: c, request: r, each: each}
	pause := wait.Backoff{Min: c.cfg.BackoffMin, Max: c.cfg.BackoffMax}
	for next := rand.IntN(len(c.cfg.Endpoints)); ; {
		w.begun = false
		all := c.guide.addresses(true)
		err := w.attempt(ctx, all[next%len(all)])
		switch {
		case w.failed != nil:
			return w.failed
		case ctx.Err() != nil && !w.reached:
			return fmt.Errorf("watch: %w: %w (last attempt: %w)", ErrNoKeeper, ctx.Err(), err)
		case ctx.Err() != nil:
			return fmt.Errorf("watch: %w", ctx.Err())
		case w.distrust != nil && w.undialled >= len(c.cfg.Endpoints): // no keeper accepts this identity
			return fmt.Errorf("watch: %w", w.distrust)
		case !resumable(err):
			return err
		}
		c.cfg.Logger.Debug("resuming a watch", "after", w.request.After, "because", err)
		if w.begun {
			pause.Reset()
		}
		if !errors.Is(err, wire.ErrBehind) {
			next++
		}
		wait.Sleep(ctx, wait.Jitter(pause.Next()))
	}
}

// resumable reports whether another attempt may do better.
func resumable(err error) bool {
	if errors.Is(err, ErrClientClosed) {
		return false
	}
	switch code, _ := api.CodeOf(err); code {
	case api.Compacted, api.BadRequest, api.UnknownRequest, api.Unauthenticated, api.Forbidden, api.TooLarge, api.ForeignCluster, api.DataRead:
		return false
	}
	return true
}

// watcher is one Watch over all its attempts.
type watcher struct {
	client  *Client
	request api.WatchRequest // After is the current position
	each    func(api.WatchLine) error

	epoch   *uint64 // the cluster's epoch, once a keeper has sent it
	begun   bool    // this attempt has received Begin
	reached bool    // any attempt had a connection
	failed  error   // the error that each returned

	undialled int   // attempts in a row without a connection
	distrust  error // the last refusal of a certificate among them
}

// attempt watches at one keeper until the stream ends.
func (w *watcher) attempt(ctx context.Context, address string) error {
	body, err := json.Marshal(w.request)
	if err != nil {
		return fmt.Errorf("watch: encode the request: %w", err)
	}
	e, _, err := w.client.pool.get(ctx, address)
	if err != nil {
		w.undialled++
		if isDistrust(err) {
			w.distrust = err
		}
		return fmt.Errorf("watch: %w", err)
	}
	defer w.client.pool.put(e)
	w.reached, w.undialled, w.distrust = true, 0, nil
	err = e.inv.Stream(ctx, api.Watch, nil, body, func(part []byte) error {
		lines, err := api.DecodeWatch(part)
		if err != nil {
			return &api.Error{Code: api.DataRead, Msg: err.Error()}
		}
		for _, line := range lines {
			if err := w.take(line); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		return api.Errorf(api.NotReady, "%s ended the watch", address)
	}
	return err
}

// take delivers a line and advances the position.
func (w *watcher) take(line api.WatchLine) error {
	switch {
	case line.Begin == nil && (!w.begun || line.Index <= w.request.After):
		return api.Errorf(api.DataRead, "watch: index %d came after %d", line.Index, w.request.After)
	case line.Begin == nil:
	case w.epoch != nil && *w.epoch != line.Begin.Epoch:
		return api.Errorf(api.Compacted, "the cluster was restored since index %d was seen: read the state and go on from its index", w.request.After)
	default:
		w.begun, w.epoch = true, &line.Begin.Epoch
	}
	if err := w.each(line); err != nil {
		w.failed = err
		return err
	}
	w.request.After = line.Index
	return nil
}
