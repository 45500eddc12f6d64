package core

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// The applier waits for locks like any session. The agent kills the likely holders first, and then every client.
const (
	LockPatience = time.Second      // until the likely holders are killed
	lockLimit    = 2 * LockPatience // until every client is killed
	LockLook     = 200 * time.Millisecond
)

const (
	whyBlocksApplier = "may hold a lock that the replica waits for"
	rowLock          = "Waiting for an InnoDB row lock" // the server has no state for this wait
	maxNamed         = 3                                // bounds the possible holders that an error names
)

// Locker is a session that may hold a lock or wait for one.
type Locker struct {
	Client
	Age time.Duration // of its statement, or of its idleness
	Trx string        // the state of its InnoDB transaction; empty: none
}

// waitsFor names the lock that the session waits for, or returns "".
func (p Locker) waitsFor() string {
	switch {
	case p.Trx == "LOCK WAIT":
		return rowLock
	case p.State == "Waiting for table flush", strings.HasPrefix(p.State, "Waiting ") && strings.HasSuffix(p.State, " lock"):
		return p.State
	}
	return ""
}

// Blockade is an applier's wait for locks, at one instant.
type Blockade struct {
	Locks   []string      // what the applier's threads wait for; empty: nothing
	Age     time.Duration // of the oldest statement that waits
	Clients []Locker      // the sessions that the agent may kill
}

// BlockadeOf judges a list of sessions. It spares the accounts in own, and a session that waits for an acknowledgement,
// which a KILL would confirm (R22).
func BlockadeOf(sessions []Locker, own ...string) (b Blockade) {
	for _, p := range sessions {
		switch lock := p.waitsFor(); {
		case p.User == "system user" && lock != "":
			b.Age = max(b.Age, p.Age)
			if !slices.Contains(b.Locks, lock) {
				b.Locks = append(b.Locks, lock)
			}
		case !p.Internal() && !p.WaitsForAck() && p.Command != "Killed" && !slices.Contains(own, p.User):
			b.Clients = append(b.Clients, p)
		}
	}
	return b
}

// OnlyRows reports whether only an InnoDB transaction can be in the way.
func (b Blockade) OnlyRows() bool { return slices.Equal(b.Locks, []string{rowLock}) }

// blockade looks whether the applier waits for a lock.
func (o *Roles) blockade(ctx context.Context, c *Session) (Blockade, error) {
	rows, err := c.Query(ctx, "look whether the applier waits for a lock", o.sql.Lockers)
	o.s.TransactionsRead()
	sessions := make([]Locker, len(rows))
	for i, r := range rows {
		sessions[i] = Locker{
			Client: Client{ID: r.Uint("ID"), User: r["USER"], Host: r["HOST"], Command: r["COMMAND"], State: r["STATE"]},
			Age:    time.Duration(r.Uint("ms")) * time.Millisecond, Trx: r["trx"],
		}
	}
	return BlockadeOf(sessions, o.s.Cfg.User, o.s.Cfg.ReplicationUser), err
}

// Unblock kills the sessions whose locks hold up the applier, until stop is called. In a failover or a change of primary
// all writes wait for the replica, so a failed reader is the lesser harm. A prepared XA transaction stays, because its
// client may have been promised the commit.
//
// Unblock has a connection of its own, because STOP SLAVE waits for a blocked applier. It sends nothing during a short
// operation.
func (o *Roles) Unblock(ctx context.Context) (stop func()) { return o.unblock(ctx, unblocking{}) }

// endBlockingReports is Unblock for the sessions of proxies, which only read on a replica. A planned switch spares all others.
func (o *Roles) endBlockingReports(ctx context.Context) (stop func()) {
	return o.unblock(ctx, unblocking{onlyOfProxies: true})
}

// A proxy's session may hold up the applier for reportLimit, and only for queueLimit while other clients wait for a lock too.
const reportLimit, queueLimit = 30 * time.Second, 3 * time.Second

// EndLongBlockade is one round outside a switch. since is when its rounds first saw the applier wait, or zero, and it returns that.
func (o *Roles) EndLongBlockade(ctx context.Context, since time.Time) (time.Time, error) {
	if len(o.s.changing) > 0 { // a fence needs a fresh INNODB_TRX, which each reading postpones
		return since, nil
	}
	b, err := Ask(ctx, o.s, o.s.Orphans, o.blockade)
	queue := slices.ContainsFunc(b.Clients, func(p Locker) bool { return p.waitsFor() != "" })
	switch waited := time.Since(since); {
	case err != nil || len(b.Locks) == 0:
		return time.Time{}, err
	case since.IsZero():
		return time.Now(), nil
	case waited < queueLimit, waited < reportLimit && !queue:
		return since, nil
	}
	return time.Time{}, o.unblockOnce(ctx, &unblocking{onlyOfProxies: true, blocked: LockPatience})
}

func (o *Roles) unblock(ctx context.Context, u unblocking) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for pause := TransactionCache; wait.Sleep(ctx, pause); pause = LockLook {
			if err := o.unblockOnce(ctx, &u); err != nil && ctx.Err() == nil && !u.failed {
				u.failed = true
				o.s.Log.Warn("a lock that blocks the replica's applier would not be cleared", "error", err)
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}

// unblocking is what Unblock has seen and done.
type unblocking struct {
	onlyOfProxies bool

	blocked time.Duration // in all, so that a series of short locks counts too
	killed  bool          // the likely holders were killed
	failed  bool
}

func (o *Roles) unblockOnce(ctx context.Context, u *unblocking) error {
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	b, err := o.blockade(ctx, c)
	if err != nil || len(b.Locks) == 0 {
		return err
	}
	waited := max(b.Age, u.blocked)
	u.blocked += LockLook
	if waited < LockPatience {
		return nil
	}
	holders := b.Clients
	if waited < lockLimit || !u.killed || b.OnlyRows() {
		holders = o.steps.Holders(ctx, c, b)
	}
	u.killed = true
	if u.onlyOfProxies {
		if holders, err = o.ofProxies(ctx, c, holders); err != nil {
			return err
		}
	}
	list := make([]Killed, len(holders))
	for i, p := range holders {
		list[i] = Killed{ID: p.ID, User: p.User, Host: p.Host, Why: whyBlocksApplier}
	}
	if len(list) > 0 {
		o.s.Log.Warn("killing sessions that may block the replica's applier", "applier", b.Locks, "sessions", list)
	}
	return c.Kill(ctx, list)
}

// ofProxies returns the sessions whose connections a proxy has opened.
func (o *Roles) ofProxies(ctx context.Context, c *Session, sessions []Locker) ([]Locker, error) {
	r, err := c.One(ctx, "ask for the port", "SELECT @@port AS port")
	if err != nil {
		return nil, err
	}
	links, peerPorts, err := o.orphans.ofProxies(uint16(r.Uint("port")))
	var clients []Client
	for _, p := range sessions {
		clients = append(clients, p.Client)
	}
	found := linksOf(ctx, clients, links, peerPorts)
	return slices.DeleteFunc(sessions, func(p Locker) bool { return !found[p.ID].Marked }), err
}

// lockInTheWay names the lock that the applier waits for and its possible holders, or returns "".
func (o *Roles) lockInTheWay(ctx context.Context, c *Session) string {
	b, err := o.blockade(ctx, c)
	if err != nil {
		return "whether the applier waits for a lock is not known: " + err.Error()
	}
	if len(b.Locks) == 0 {
		return ""
	}
	var holders []string
	prepared, err := c.Query(ctx, "xa recover", o.sql.PreparedXA)
	for _, r := range prepared[:min(len(prepared), maxNamed)] {
		holders = append(holders, "the prepared XA transaction "+r["data"]+" (end it with XA COMMIT or XA ROLLBACK)")
	}
	if err != nil {
		holders = append(holders, "a prepared XA transaction ("+err.Error()+")")
	}
	likely := o.steps.Holders(ctx, c, b)
	for _, p := range likely[:min(len(likely), maxNamed)] {
		holders = append(holders, "session "+strconv.FormatUint(p.ID, 10)+" of "+p.User)
	}
	if len(holders) == 0 {
		holders = []string{"any session, also an idle one"}
	}
	return fmt.Sprintf("the applier is blocked by a lock (%s), which may be held by %s", strings.Join(b.Locks, ", "), strings.Join(holders, " or "))
}
