package mysql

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

// The applier waits for locks like any session, and the server does not name the holders. An idle session shows no sign
// of its LOCK TABLES or HANDLER OPEN. So the agent kills the likely holders first, and then every client.
const (
	lockPatience = time.Second      // until the likely holders are killed
	lockLimit    = 2 * lockPatience // until every client is killed
	lockLook     = 200 * time.Millisecond
)

const (
	whyBlocksApplier = "may hold a lock that the replica waits for"
	rowLock          = "Waiting for an InnoDB row lock" // the server has no state for this wait
	backupLock       = "Waiting for backup lock"
)

const (
	lockersQuery = `SELECT p.ID, p.USER, p.HOST, p.COMMAND, p.STATE, ROUND(p.TIME_MS) AS ms, t.trx_state AS trx
FROM information_schema.PROCESSLIST p LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.ID
WHERE p.ID <> CONNECTION_ID()`
	// The lock may be on the table of accounts itself.
	reloadersQuery = `SET STATEMENT lock_wait_timeout=0 FOR SELECT User FROM mysql.global_priv WHERE JSON_VALUE(Priv, '$.access') & ? > 0`
)

// locker is a session that may hold a lock or wait for one.
type locker struct {
	client
	age time.Duration // of its statement, or of its idleness
	trx string        // the state of its InnoDB transaction; empty: none
}

// waitsFor names the lock that the session waits for, or returns "".
func (p locker) waitsFor() string {
	switch {
	case p.trx == "LOCK WAIT":
		return rowLock
	case p.state == "Waiting for table flush", strings.HasPrefix(p.state, "Waiting ") && strings.HasSuffix(p.state, " lock"):
		return p.state
	}
	return ""
}

// blockade is an applier's wait for locks, at one instant.
type blockade struct {
	locks   []string      // what the applier's threads wait for; empty: nothing
	age     time.Duration // of the oldest statement that waits
	clients []locker      // the sessions that the agent may kill
}

// blockadeOf judges a list of sessions. It spares the accounts in own, and a session that waits for an acknowledgement,
// which a KILL would confirm (R22).
func blockadeOf(sessions []locker, own ...string) (b blockade) {
	for _, p := range sessions {
		switch lock := p.waitsFor(); {
		case p.user == "system user" && lock != "":
			if b.age = max(b.age, p.age); !slices.Contains(b.locks, lock) {
				b.locks = append(b.locks, lock)
			}
		case !p.internal() && !p.waitsForAck() && p.command != "Killed" && !slices.Contains(own, p.user):
			b.clients = append(b.clients, p)
		}
	}
	return b
}

// onlyRows reports whether only an InnoDB transaction can be in the way.
func (b blockade) onlyRows() bool { return slices.Equal(b.locks, []string{rowLock}) }

// likely lists the clients that show a sign of holding the lock. reloaders are the accounts that may take a global lock.
func (b blockade) likely(reloaders []string) []locker {
	return slices.DeleteFunc(slices.Clone(b.clients), func(p locker) bool {
		older := p.command != "Sleep" && p.age >= b.age
		return p.trx == "" && (b.onlyRows() || !older && !slices.Contains(reloaders, p.user))
	})
}

// blockade looks whether the applier waits for a lock.
func (s *Server) blockade(ctx context.Context, c *session) (blockade, error) {
	rows, err := c.query(ctx, "look whether the applier waits for a lock", lockersQuery)
	s.transactionsRead()
	sessions := make([]locker, len(rows))
	for i, r := range rows {
		sessions[i] = locker{
			client: client{id: r.uint("ID"), user: r["USER"], host: r["HOST"], command: r["COMMAND"], state: r["STATE"]},
			age:    time.Duration(r.uint("ms")) * time.Millisecond, trx: r["trx"],
		}
	}
	return blockadeOf(sessions, s.cfg.User, s.cfg.ReplicationUser), err
}

// Unblock kills the sessions whose locks hold up the applier, until stop is called. In a failover or a change of primary
// all writes wait for the replica, so a failed reader is the lesser harm. A prepared XA transaction stays, because its
// client may have been promised the commit.
//
// Unblock has a connection of its own, because STOP SLAVE waits for a blocked applier. It sends nothing during a short
// operation.
func (s *Server) Unblock(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		var u unblocking
		for pause := transactionCache; wait.Sleep(ctx, pause); pause = lockLook {
			if err := s.unblockOnce(ctx, &u); err != nil && ctx.Err() == nil && !u.failed {
				u.failed = true
				s.log.Warn("a lock that blocks the replica's applier would not be cleared", "error", err)
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}

// unblocking is what Unblock has seen and done.
type unblocking struct {
	blocked time.Duration // in all, so that a series of short locks counts too
	killed  bool          // the likely holders were killed
	failed  bool
}

func (s *Server) unblockOnce(ctx context.Context, u *unblocking) error {
	c, err := s.workSession(ctx)
	if err != nil {
		return err
	}
	defer c.close()
	b, err := s.blockade(ctx, c)
	if err != nil || len(b.locks) == 0 {
		return err
	}
	waited := max(b.age, u.blocked)
	if u.blocked += lockLook; waited < lockPatience {
		return nil
	}
	holders := b.clients
	if waited < lockLimit || !u.killed || b.onlyRows() {
		holders = b.likely(s.reloaders(ctx, c, b))
	}
	u.killed = true
	list := make([]Killed, len(holders))
	for i, p := range holders {
		list[i] = Killed{ID: p.id, User: p.user, Host: p.host, Why: whyBlocksApplier}
	}
	if len(list) > 0 {
		s.log.Warn("killing sessions that may block the replica's applier, because writes wait for this replica", "applier", b.locks, "sessions", list)
	}
	return c.kill(ctx, list)
}

// reloaders lists the accounts that may take a global lock, if the applier waits for one.
func (s *Server) reloaders(ctx context.Context, c *session, b blockade) (users []string) {
	if !slices.Contains(b.locks, backupLock) {
		return nil
	}
	rows, err := c.query(ctx, "look for who may take a global lock", reloadersQuery, accessReload)
	if err != nil {
		s.log.Debug("the holder of the global lock is killed later, with every client", "error", err)
	}
	for _, r := range rows {
		users = append(users, r["User"])
	}
	return users
}

// maxNamed bounds the possible holders that an error names.
const maxNamed = 3

// lockInTheWay names the lock that the applier waits for and its possible holders, or returns "".
func (s *Server) lockInTheWay(ctx context.Context, c *session) string {
	b, err := s.blockade(ctx, c)
	if err != nil {
		return "whether the applier waits for a lock is not known: " + err.Error()
	}
	if len(b.locks) == 0 {
		return ""
	}
	var holders []string
	prepared, err := c.query(ctx, "xa recover", "XA RECOVER FORMAT='SQL'")
	for _, r := range prepared[:min(len(prepared), maxNamed)] {
		holders = append(holders, "the prepared XA transaction "+r["data"]+" (end it with XA COMMIT or XA ROLLBACK)")
	}
	if err != nil {
		holders = append(holders, "a prepared XA transaction ("+err.Error()+")")
	}
	likely := b.likely(s.reloaders(ctx, c, b))
	for _, p := range likely[:min(len(likely), maxNamed)] {
		holders = append(holders, "session "+strconv.FormatUint(p.id, 10)+" of "+p.user)
	}
	if len(holders) == 0 {
		holders = []string{"any session, also an idle one"}
	}
	return fmt.Sprintf("the applier is blocked by a lock (%s), which may be held by %s", strings.Join(b.locks, ", "), strings.Join(holders, " or "))
}
