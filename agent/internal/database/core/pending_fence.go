package core

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// A cancelled statement is looked for several times, because the server may not have read it yet.
const withdrawLooks, withdrawPause = 10, 50 * time.Millisecond

// execFence runs the statement of SetReadOnly. MariaDB drops it within a second of its client's end. MySQL lets it wait on,
// and all writes queue behind it, including that of a row's holder whose waiter the statement waits for.
func (o *Roles) execFence(ctx context.Context, c *Session) error {
	if o.s.Flavor() != MySQL {
		_, err := c.Conn.ExecContext(ctx, o.sql.Fence)
		return err
	}
	statement := o.sql.Fence + fenceComment(os.Getpid()) // the guard's statement, or a later one, must stay
	_, err := c.Conn.ExecContext(ctx, statement)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		o.s.asking.Go(func() { // the caller must be free for the next lease's end
			if err := o.withdrawFence(o.s.life, statement); err != nil && !errors.Is(err, ErrUnreachable) && o.s.life.Err() == nil {
				o.s.Log.Warn("a cancelled super_read_only=1 may still block writes", "error", err)
			}
		})
	}
	return err
}

// withdrawFence kills that statement, if it still runs, and those of an agent or a guard that has died. Writes would queue behind them too.
func (o *Roles) withdrawFence(ctx context.Context, statement string) error {
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	for range withdrawLooks {
		fences, err := o.running(ctx, c, o.sql.Fence)
		if err != nil {
			return err
		}
		own := func(r Record) bool { return r["Info"] == statement }
		for _, r := range fences {
			if !own(r) && !senderHasEnded(strings.TrimPrefix(r["Info"], o.sql.Fence)) {
				continue
			}
			if err := c.Exec(ctx, "cancel read_only", fmt.Sprint("KILL QUERY ", r.Uint("Id"))); err != nil && ErrNumber(err) != NumUnknownThread {
				return err
			}
		}
		if slices.ContainsFunc(fences, own) || !wait.Sleep(ctx, withdrawPause) {
			break
		}
	}
	return nil
}

// FencePending reports whether the statement of SetReadOnly waits in the server for its lock. New writes then queue behind it.
func (o *Roles) FencePending(ctx context.Context) (bool, error) {
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return false, err
	}
	defer c.Close()
	fences, err := o.running(ctx, c, o.sql.Fence)
	return slices.ContainsFunc(fences, func(r Record) bool { return waitsForLock(r["State"]) }), err
}

// running lists the agent's sessions whose statement begins with a text of at most 100 characters. It must answer while the disk
// stalls, so it avoids information_schema.PROCESSLIST, for which the server creates a temporary table on that disk.
func (o *Roles) running(ctx context.Context, c *Session, statement string) (found []Record, err error) {
	err = c.Each(ctx, "look for a waiting read_only", "SHOW PROCESSLIST", func(r Record) error {
		if r["User"] == o.s.Cfg.User && strings.HasPrefix(r["Info"], statement) {
			found = append(found, r)
		}
		return nil
	})
	return found, err
}

func waitsForLock(state string) bool {
	return strings.HasPrefix(state, "Waiting for") && strings.HasSuffix(state, " lock")
}
