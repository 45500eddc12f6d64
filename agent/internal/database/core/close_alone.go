package core

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// closeBound is how long CloseAlone waits for running statements. Semi-sync is on again closeMargin earlier, because the
	// writes that have queued go on if the fence fails.
	closeBound  = 6 * time.Second
	closeMargin = 2 * time.Second
	closePoll   = 100 * time.Millisecond
)

// CloseAlone makes a primary read-only although its commits may wait for an acknowledgement that no replica will send.
// Those commits complete, but their clients lose the connection first, and get no OK (R22). Promote undoes CloseAlone.
func (o *Roles) CloseAlone(ctx context.Context) error {
	return o.s.Change(ctx, "closing for a clone", func(c *Session) error {
		if o.endFollowing() {
			if err := o.stopChannel(ctx, c, o.releaseChannel); err != nil {
				return err
			}
		}
		fence, err := o.s.Session(ctx, o.s.Urgent)
		if err != nil {
			return err
		}
		defer fence.Close()
		id, err := fence.One(ctx, "read the session's id", "SELECT CONNECTION_ID() AS id")
		if err != nil {
			return err
		}
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeBound)
		defer cancel()
		pending, done := context.WithTimeout(ctx, closeBound-closeMargin)
		fenced := make(chan error, 1)
		go func() {
			defer done()
			fenced <- o.BoundedReadOnly(bounded, fence, new(FenceResult))
		}()
		if err := errors.Join(o.endWaits(ctx, pending, c, id.Uint("id")), <-fenced); err != nil {
			return err
		}
		_, err = o.StopScheduler(ctx, c)
		return err
	})
}

// endWaits ends the commits that the fence's session waits for, while pending lasts. A waiting fence already blocks the
// writes of new sessions, so only the present sessions could get an OK.
func (o *Roles) endWaits(ctx, pending context.Context, c *Session, fence uint64) error {
	for blocking := false; wait.Sleep(pending, closePoll); {
		sessions, err := c.Clients(ctx, ClientsQuery)
		if err != nil {
			return err
		}
		if blocking && slices.ContainsFunc(sessions, Client.WaitsForAck) {
			return o.releaseUnanswered(ctx, pending, c, sessions)
		}
		blocking = slices.ContainsFunc(sessions, func(p Client) bool {
			return p.ID == fence && waitsForLock(p.State)
		})
	}
	return nil
}

// releaseUnanswered disconnects the clients, and then turns semi-sync off until pending ends. The session that shows the
// wait is killed last, because on MariaDB that releases its whole commit group.
func (o *Roles) releaseUnanswered(ctx, pending context.Context, c *Session, sessions []Client) error {
	var first, last []Killed
	for _, p := range sessions {
		switch k := (Killed{ID: p.ID, User: p.User}); {
		case p.Internal() || p.User == o.s.Cfg.User:
		case p.WaitsForAck():
			last = append(last, k)
		default:
			first = append(first, k)
		}
	}
	o.s.Log.Warn("disconnecting all clients: their commits wait for a replica, and block the clone that makes one", "sessions", len(first)+len(last))
	if err := c.Kill(ctx, append(first, last...)); err != nil || pending.Err() != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // each statement has its own timeout
	err := o.steps.SetSource(ctx, c, "end the wait of commits", false)
	if err == nil {
		<-pending.Done()
	}
	return errors.Join(err, o.steps.SetSource(ctx, c, "turn semi-sync source on", true))
}
