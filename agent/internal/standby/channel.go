package standby

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wait"
)

// pauses follow the attempts.
var pauses = wait.Backoff{Min: 250 * time.Millisecond, Max: 4 * time.Second}

const (
	// connectPatience is how long a login without an error may take. It needs about twenty round trips.
	connectPatience = 8 * time.Second
	// settled is how long a channel must run after an attempt before its last error counts as over.
	settled = time.Second
)

// Database is the server's channel. See [mysql.Standby].
type Database interface {
	StartChannel(ctx context.Context, may mysql.Permit, src mysql.ChannelLogin, address string) error
	ApplyBacklog(ctx context.Context, may mysql.Permit) (left bool, err error)
	HoldChannel(ctx context.Context) error
	DropChannel(ctx context.Context) error
}

// Config is what a Channel needs.
type Config struct {
	Dir       string // the agent's data directory
	Database  Database
	Permit    mysql.Permit  // the lease
	Recheck   func()        // has the server's state read again
	Lost      func() string // why nothing more may be received from the source; empty: it may
	Answers   func() bool   // the source has just answered the agent
	Untrusted func() error  // the source has failed the agent's check of TLS
	Now       func() time.Time
	Log       hclog.Logger
}

// Channel has the source, and the history of the attempts to replicate from it.
type Channel struct {
	cfg    Config
	filing sync.Mutex // held across a write of the source, and taken before mu

	// The role lock guards these.
	tried time.Time // the last attempt
	ran   time.Time // the last attempt, or the last look at a running channel
	pause time.Duration
	turn  int    // counts the attempts, and so picks the address
	using string // digest of the last attempt's source

	mu      sync.Mutex // a leaf
	order   site.SourceOrder
	problem problem
}

// Open reads the stored source.
func Open(cfg Config) *Channel {
	c := &Channel{cfg: cfg}
	if _, err := statefile.Source.In(cfg.Dir).Read(&c.order); err != nil {
		cfg.Log.Warn("the group's source is unknown until a keeper sends it", "error", err)
	}
	return c
}

// Source returns the stored source, which has no address if there is none.
func (c *Channel) Source() site.Source {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.order.Source
}

// Store carries out the order api.SiteSetSource.
func (c *Channel) Store(order site.SourceOrder) (err error) {
	c.filing.Lock()
	defer c.filing.Unlock()
	if file := statefile.Source.In(c.cfg.Dir); len(order.Source.Addresses) == 0 {
		order, err = site.SourceOrder{}, file.Remove()
	} else {
		err = file.Write(order)
	}
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.order = order
	return nil
}

// wanted returns the source that a grant's primary must follow.
func (c *Channel) wanted(grant api.Grant) (_ site.Source, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.order.Source, grant.Site.Role == api.SiteStandby && c.order.HostGroup == grant.HostGroup && len(c.order.Source.Addresses) > 0
}

// Begin follows a promotion, before which no failure counts. The caller holds the role lock.
func (c *Channel) Begin() {
	c.using = ""
	c.note(nil)
}

// Tend starts, restarts or drops the channel of a primary whose group does not write. The caller holds the role lock.
func (c *Channel) Tend(ctx context.Context, grant api.Grant, s mysql.State) {
	src, ok := c.wanted(grant)
	r, now, untrusted := s.Channel, c.cfg.Now(), c.cfg.Untrusted()
	switch {
	case !ok && r == nil:
		c.Begin()
		return
	case !ok:
		c.attempt(ctx, func() error { return c.cfg.Database.DropChannel(ctx) })
		return
	case r != nil && r.StoppedByHand: // no commit waits for the receiver, so that stays as it is too
		c.note(errStoppedByHand)
		if r.ReceiverRuns() && (c.cfg.Lost() != "" || untrusted != nil) {
			c.hold(ctx, r)
		}
		return
	case c.cfg.Lost() != "": // the relay log may have the only copy of what the source has lost
		c.hold(ctx, r)
		return
	case untrusted != nil:
		c.note(untrusted)
		c.hold(ctx, r)
		return
	case runs(r) && matches(r, src) && !s.SemiSync.ReplicaEnabled:
		c.ran, c.using = now, src.Digest()
		if now.Sub(c.tried) >= settled {
			c.pause = 0
			c.note(nil)
		}
		return
	case c.using != src.Digest():
		c.using, c.pause = src.Digest(), 0
	case r != nil && r.Err() != nil:
		c.note(r.Err())
	case logsIn(r) && !s.SemiSync.ReplicaEnabled:
		if now.Sub(c.ran) < connectPatience {
			return
		}
		c.note(errSilent)
	}
	c.attempt(ctx, func() error {
		if r != nil && !r.ReceiverRuns() && !c.cfg.Answers() { // the relay log may be all that is left of the source
			if left, err := c.cfg.Database.ApplyBacklog(ctx, c.cfg.Permit); left || err != nil {
				return cmp.Or(err, errSilent)
			}
		}
		c.turn++
		login := mysql.ChannelLogin{User: src.User, Password: src.Password, CA: src.CA, VerifyName: src.VerifiesName()}
		return c.cfg.Database.StartChannel(ctx, c.cfg.Permit, login, src.Addresses[(c.turn-1)%len(src.Addresses)])
	})
}

// hold lets a channel apply what it has, and receive nothing more.
func (c *Channel) hold(ctx context.Context, r *mysql.Replication) {
	if r == nil {
		return
	}
	c.attempt(ctx, func() error {
		if r.ReceiverRuns() {
			return c.cfg.Database.HoldChannel(ctx)
		}
		_, err := c.cfg.Database.ApplyBacklog(ctx, c.cfg.Permit)
		return err
	})
}

// attempt runs change, unless the last one was too recent.
func (c *Channel) attempt(ctx context.Context, change func() error) {
	if c.cfg.Now().Sub(c.tried) < c.pause || c.cfg.Permit.Holds() != nil {
		return
	}
	err := change()
	now := c.cfg.Now()
	c.tried, c.ran, c.pause = now, now, pauses.After(c.pause)
	overtaken := errors.Is(ctx.Err(), context.Canceled) || errors.Is(err, mysql.ErrFencedMeanwhile)
	if err != nil && !overtaken {
		c.note(err)
	}
	c.cfg.Recheck()
}

// runs includes a channel whose source still searches its binary logs, which a new attempt would begin again.
func runs(r *mysql.Replication) bool { return r != nil && r.Running() && r.Err() == nil }

func logsIn(r *mysql.Replication) bool {
	return r.ReceiverRuns() && !r.Receiving() && r.Applying()
}

// matches leaves out the password and the CA's content. They matter only at a login, whose failure brings an attempt.
func matches(r *mysql.Replication, src site.Source) bool {
	encrypted := r.TLS && (r.TLSSettings.CA != "") == (src.CA != "") && r.TLSSettings.Verify == src.VerifiesName()
	return encrypted && r.SourceUser == src.User && slices.Contains(src.Addresses, r.Source())
}
