package transport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// maxHops is how many NotLeader answers one attempt follows.
const maxHops = 5

// manner says how to handle a request whose outcome is unknown.
type manner int

const (
	callOnce  manner = iota // report ErrOutcomeUnknown
	callQuery               // retry: the request changes nothing
	callWrite               // retry: the keepers deduplicate by session and seq
)

// request is one request over all its attempts.
type request struct {
	name   string
	meta   func() wire.Meta // called for each attempt
	body   []byte
	manner manner
	taker  func() func(part []byte) error // streams only; called for each attempt

	unknown bool  // an attempt may have happened (callWrite)
	reached bool  // an attempt had a connection
	denial  error // the latest answer, if its keeper could not serve as the leader

	distrust error    // the latest refusal for a certificate
	failed   []string // addresses whose dial has failed since an attempt last had a connection
}

// shutOut reports whether the dial of every endpoint has failed, at least one because of a certificate. Waiting would not help then.
func (r *request) shutOut(endpoints []string) bool {
	return r.distrust != nil && !r.unknown && !slices.ContainsFunc(endpoints, func(e string) bool { return !slices.Contains(r.failed, e) })
}

// send makes one attempt on a connection.
func (r *request) send(ctx context.Context, inv *wire.Invoker) (*wire.Response, error) {
	if r.taker == nil {
		return inv.Call(ctx, r.name, r.meta(), r.body)
	}
	err := inv.Stream(ctx, r.name, r.meta(), r.body, r.taker())
	// Only a bare *api.Error is an answer. A lost connection's error is wrapped.
	if _, answered := err.(*api.Error); err != nil && !answered {
		return nil, err
	}
	return &wire.Response{}, err
}

// attemptOutcome is what an attempt's end means for the request.
type attemptOutcome int

const (
	settled attemptOutcome = iota // this is the answer
	refused                       // it surely did not happen: try again
	lost                          // it may have happened
)

// judge classifies the end of an attempt. resp is nil when there was no answer.
func judge(resp *wire.Response, err error) attemptOutcome {
	if err == nil {
		return settled
	}
	code, _ := api.CodeOf(err)
	if resp == nil && !errors.Is(err, wire.ErrNotSent) {
		return lost
	}
	if resp == nil {
		switch {
		case isDistrust(err):
			return refused // only this address refused, and another keeper may accept
		case errors.Is(err, wire.ErrTooLarge), errors.Is(err, wire.ErrTooLong), errors.Is(err, wire.ErrMalformed), errors.Is(err, ErrClientClosed):
			return settled // no retry could send it
		case code == api.BadRequest, code == api.Unauthenticated, code == api.Forbidden, code == api.ForeignCluster:
			return settled // every keeper would refuse this Hello
		}
		return refused
	}
	switch code {
	case api.NotLeader, api.NoLeader, api.NotReady, api.Busy:
		return refused
	case api.OutcomeUnknown, api.Deadline, api.Cancelled:
		return lost
	}
	return settled
}

// unexecuted reports whether a settled attempt was refused before it ran. Such
// a refusal says nothing about earlier attempts.
func unexecuted(err error) bool {
	code, _ := api.CodeOf(err)
	switch code {
	case api.BadRequest, api.UnknownRequest, api.Unauthenticated, api.Forbidden, api.TooLarge, api.RateLimited, api.SessionGone, api.ForeignCluster:
		return true
	}
	return errors.Is(err, wire.ErrNotSent)
}

// do makes attempts until one is settled or ctx ends.
func (c *Client) do(ctx context.Context, r *request) (*wire.Response, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	pause := wait.Backoff{Min: c.cfg.BackoffMin, Max: c.cfg.BackoffMax}
	var last error // the latest error, preferably one that ctx did not cause
	for {
		resp, err := c.attempt(ctx, r)
		switch judge(resp, err) {
		case settled:
			if err != nil && r.unknown && unexecuted(err) {
				return nil, fmt.Errorf("call %s: %w: an earlier attempt may have happened, a later one failed: %w", r.name, api.ErrOutcomeUnknown, err)
			}
			return resp, err
		case lost:
			switch r.manner {
			case callOnce:
				if !errors.Is(err, api.ErrOutcomeUnknown) {
					err = fmt.Errorf("call %s: %w: %w", r.name, api.ErrOutcomeUnknown, err)
				}
				return resp, err
			case callWrite:
				r.unknown = true
			case callQuery: // changes nothing, so it can be repeated
			}
		case refused: // nothing ran, so the call is repeated
		}
		if r.shutOut(c.cfg.Endpoints) {
			return nil, fmt.Errorf("call %s: %w", r.name, r.distrust)
		}
		c.cfg.Logger.Trace("attempt failed", "name", r.name, "error", err)
		if ctx.Err() == nil || last == nil {
			last = err
		}
		if errors.Is(err, api.ErrNoLeader) && c.link.Load() != nil {
			pause.Max = min(pause.Max, electing) // a heartbeat must not sleep through the end of the election
		}
		if ctx.Err() == nil {
			wait.Sleep(ctx, wait.Jitter(pause.Next()))
		}
		if ctx.Err() != nil {
			return nil, c.gaveUp(ctx, r, last)
		}
	}
}

// gaveUp builds the error of a request whose ctx ended. last is the last
// attempt's error.
func (c *Client) gaveUp(ctx context.Context, r *request, last error) error {
	switch {
	case r.unknown:
		return fmt.Errorf("call %s: %w: %w (last attempt: %w)", r.name, api.ErrOutcomeUnknown, ctx.Err(), last)
	case r.distrust != nil && errors.Is(last, wire.ErrNotSent):
		return fmt.Errorf("call %s: %w: %w", r.name, ctx.Err(), r.distrust)
	case !r.reached:
		return fmt.Errorf("call %s: %w: %w (last attempt: %w)", r.name, ErrNoKeeper, ctx.Err(), last)
	case r.denial != nil && errors.Is(last, wire.ErrNotSent): // a dead keeper's turn must not hide the cause
		return fmt.Errorf("call %s: %w: %w (last attempt: %w)", r.name, ctx.Err(), r.denial, last)
	case errors.Is(last, api.ErrOutcomeUnknown): // of a query, where it does not matter
		return fmt.Errorf("call %s: %w (last attempt: %v)", r.name, ctx.Err(), last)
	}
	return fmt.Errorf("call %s: %w (last attempt: %w)", r.name, ctx.Err(), last)
}

// attempt sends r to the presumed leader and follows up to maxHops hints.
func (c *Client) attempt(ctx context.Context, r *request) (*wire.Response, error) {
	if l := c.link.Load(); l != nil {
		return l.attempt(ctx, r)
	}
	address := c.guide.pick(time.Now())
	for hop := 0; ; hop++ {
		e, _, err := c.pool.get(ctx, address)
		if err != nil {
			if ctx.Err() == nil && c.dialFailed(address, err) {
				r.reached = true
			}
			if !slices.Contains(r.failed, address) {
				r.failed = append(r.failed, address)
			}
			if isDistrust(err) {
				r.distrust = err
			}
			return nil, err
		}
		r.reached, r.failed = true, nil
		resp, err := r.send(ctx, e.inv)
		c.pool.put(e)
		code, _ := api.CodeOf(err)
		if code == api.NotLeader || code == api.NoLeader || code == api.NotReady {
			r.denial = err
		} else if resp != nil {
			r.denial = nil
		}
		switch {
		case resp != nil && code == api.NotLeader:
			next, ok := c.guide.follow(address, hintOf(err), time.Now())
			if ok && hop < maxHops {
				address = next
				continue
			}
		case resp == nil && e.inv.Err() != nil:
			c.connectionLost(address, e.inv.Err())
		case code == api.NoLeader, code == api.NotReady:
			c.guide.denied(address)
		case resp != nil && judge(resp, err) == settled:
			c.guide.answered(address)
		}
		return resp, err
	}
}

// connectionLost notes the end of a connection to address. A silent peer goes
// on the grey list: the next dial may hang too, and followers name that peer
// until they elect another.
func (c *Client) connectionLost(address string, reason error) {
	if errors.Is(reason, wire.ErrPeerSilent) {
		c.guide.unreachable(address, time.Now())
		return
	}
	c.guide.denied(address)
}

// dialFailed records a failed dial. It reports whether a keeper answered and
// refused the Hello. A distrusted address counts as unreachable, so that the
// others get their turn.
func (c *Client) dialFailed(address string, err error) (answered bool) {
	refusal, answered := errors.AsType[*api.Error](err)
	answered = answered && !isDistrust(err)
	switch {
	case !answered:
		c.guide.unreachable(address, time.Now())
	case refusal.Code == api.NotLeader:
		c.guide.follow(address, hintOf(err), time.Now())
	default:
		c.guide.denied(address)
	}
	return answered
}
