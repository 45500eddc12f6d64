package mysql

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/pool"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// rivalry takes server connections from a proxy's idle sessions. It fills the pool and asks for one more connection, so
// the pool recalls them as it does for a waiting client. No clock decides what is taken. One goroutine at a time may use it.
type rivalry struct {
	*testProxy
	primary, replica *mariadb
	limit            int
}

func newRivalry(p *testProxy, primary, replica *mariadb, limit int) *rivalry {
	return &rivalry{p.pooled(PoolLimits{Max: limit}), primary, replica, limit}
}

// sessionOf returns the session of the client with a local address, or nil.
func (r *rivalry) sessionOf(address string) *session {
	for _, s := range r.all() {
		if s.client.Remote == address {
			return s
		}
	}
	return nil
}

// whenIdle calls f while a session waits for its client. It does not call f if the session has ended.
func (r *rivalry) whenIdle(address string, f func(*session)) error {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		s := r.sessionOf(address)
		if s == nil {
			return nil
		}
		s.ctl.mu.Lock()
		woken, idle := s.ctl.idle.done, s.ctl.idle.waiting() && s.ctl.idle.done == nil
		if idle {
			f(s)
		}
		s.ctl.mu.Unlock()
		if idle {
			return nil
		}
		select {
		case <-woken:
		case <-time.After(50 * time.Microsecond):
		}
	}
	return errors.New("the session does not become idle")
}

// inGrace reports whether an idle session may keep its connection for a question about its last statement.
func inGrace(s *session) bool {
	return s.borrower.counting || s.state.Has(sqltext.LeftWarnings) || s.borrower.readsCounts && s.state.Has(sqltext.LeftCounts)
}

// take takes a client's server connection, unless its session is pinned. With graceOver, it does so as after a long
// pause. kept reports whether the session still has a connection.
func (r *rivalry) take(address string, graceOver bool) (taken, kept bool, err error) {
	group, _ := r.dir.LookupGroup("main")
	p := r.poolOf(group, r.primary.addr)
	var spare []*backend.Slot
	defer func() {
		for _, slot := range spare {
			if slot.Conn != nil {
				slot.Put(slot.Key(), slot.Conn)
			} else {
				slot.Free()
			}
		}
	}()
	impatient, cancel := context.WithCancel(context.Background())
	cancel()
	for asked, end := false, time.Now().Add(time.Minute); time.Now().Before(end); asked = true {
		var key any
		err := r.whenIdle(address, func(s *session) {
			kept = s.ctl.backend != nil
			if !kept || s.ctl.backend.Slot == nil || s.borrower.whyKeepConnection().Text != "" || inGrace(s) && !graceOver {
				return
			}
			key = s.ctl.backend.Slot.Key()
			if inGrace(s) {
				s.ctl.backend.Slot.Rest(pool.Plain, func() {
					s.ctl.mu.Lock()
					defer s.ctl.mu.Unlock()
					if s.ctl.idle.waiting() {
						s.ctl.wake()
					}
				})
			}
		})
		for key != nil || asked && len(spare) > 0 && p.Stats().Idle > 0 {
			like := key
			if like == nil { // the taken connection goes back last, so that the next client gets it
				like = spare[0].Key()
			}
			slot := p.TryGet(like, r.limit)
			if slot == nil {
				break
			}
			spare = append(spare, slot)
		}
		if key == nil {
			return asked && !kept, kept, err
		}
		if slot, err := p.Get(impatient, key, time.Minute); err == nil { // otherwise the pool has only recalled
			spare = append(spare, slot)
		}
	}
	return false, true, errors.New("the pool does not recall the connection of a session that is not pinned")
}

// catchUp waits until the replica has the primary's writes, so that a slow machine does not keep reads on the primary.
func (r *rivalry) catchUp(ctx context.Context) error {
	primary, replica := r.primary.proc, r.replica.proc
	position, err := primary.Value(ctx, primary.Pick("SELECT @@gtid_binlog_pos", "SELECT @@gtid_executed")+" LIMIT 1")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var stopped error
	err = testkit.Poll(ctx, 0, func(ctx context.Context) error {
		behind, err := replica.Value(ctx, replica.Pick("SELECT MASTER_GTID_WAIT(?,0.2)", "SELECT WAIT_FOR_EXECUTED_GTID_SET(?,1)"), position)
		if err != nil || behind == "0" {
			return err
		}
		status, err := replica.ReplicaStatus(ctx)
		if err == nil && (status["Slave_SQL_Running"] == "No" || status["Slave_IO_Running"] == "No") {
			stopped = fmt.Errorf("the replica's applier has stopped: %s%s", status["Last_SQL_Error"], status["Last_IO_Error"])
			return nil
		}
		return errors.Join(err, fmt.Errorf("the replica lacks %s", position))
	})
	return errors.Join(err, stopped)
}
