package core

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	writersQuery = `SELECT p.ID, p.USER, p.HOST, p.COMMAND, p.STATE, LEFT(p.INFO, 2000) AS INFO, t.trx_rows_modified AS modified
FROM information_schema.PROCESSLIST p LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.ID`
	// commitStates matches the states from the end of a write to its OK.
	commitStates = "commit|binlog|semi-sync|query end|^end$"
)

var (
	inCommit       = regexp.MustCompile("(?i)" + commitStates)
	writeStatement = regexp.MustCompile(`(?is)^(\s|/\*.*?\*/|(--|#)[^\n]*\n)*(INSERT|UPDATE|DELETE|REPLACE|LOAD|ALTER|CREATE|OPTIMIZE|REPAIR)\b`)
)

// EndWrites kills the sessions whose running writes block a pending read_only=1. Closing its connection stops no such statement.
//
// A write may begin to commit just before the KILL. Its own client then gets no OK, but MariaDB releases its whole commit group.
// So with lossless, a MariaDB session is killed only if no other has anything to commit. The pending statement lets none begin.
func (o *Roles) EndWrites(ctx context.Context, lossless bool) error {
	if pending, err := o.FencePending(ctx); err != nil || !pending {
		return err
	}
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if pause := o.s.TransactionsFresh(); lossless && pause > 0 && !wait.Sleep(ctx, pause) {
		return ctx.Err()
	}
	o.s.TransactionsRead()
	sessions, err := c.Query(ctx, "list running writes", writersQuery)
	if err != nil {
		return err
	}
	writes, mayCommit := blockingWrites(sessions, o.s.Cfg.User)
	if lossless && o.s.Flavor() != MySQL && mayCommit > 1 { // R22
		return nil
	}
	for _, p := range writes {
		statement := fmt.Sprint("KILL CONNECTION ", p.ID)
		if o.sql.Locks.KillIf != "" {
			statement = fmt.Sprintf(o.sql.Locks.KillIf, p.ID, "INFO IS NOT NULL AND STATE NOT REGEXP '"+commitStates+"'")
		}
		// Before the KILL, whose success cancels ctx.
		o.s.Log.Warn("ending a write that blocks read_only=1, because the server would be killed for it", "session", p.ID, "user", p.User, "host", p.Host)
		if err := c.Exec(ctx, fmt.Sprintf("kill session %d of %s", p.ID, p.User), statement); err != nil && ErrNumber(err) != NumUnknownThread {
			return err
		}
	}
	return nil
}

// blockingWrites picks the clients' running writes from the rows of writersQuery. mayCommit counts them, and all other sessions
// that have something to commit.
func blockingWrites(sessions []Record, agent string) (writes []Client, mayCommit int) {
	for _, r := range sessions {
		p := Client{ID: r.Uint("ID"), User: r["USER"], Host: r["HOST"], Command: r["COMMAND"], State: r["STATE"], Modified: r.Uint("modified")}
		queued := strings.HasSuffix(p.State, " backup lock") || strings.HasSuffix(p.State, " global read lock")
		changesRows := writeStatement.MatchString(r["INFO"]) || p.Modified > 0 && r["INFO"] != "" && !selects.MatchString(r["INFO"])
		switch {
		case p.User == agent, p.Internal(), p.Command == "Killed":
		case inCommit.MatchString(p.State):
			mayCommit++
		case changesRows && !queued:
			writes = append(writes, p)
			mayCommit++
		case p.Modified > 0:
			mayCommit++
		}
	}
	return writes, mayCommit
}
