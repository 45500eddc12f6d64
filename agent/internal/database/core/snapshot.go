package core

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// State reads the state, and looks for stalled commits while the binary log does not advance. For an unreachable server
// Reachable is false, and the error says why.
func (o *Roles) State(ctx context.Context) (State, error) {
	st, err := Ask(ctx, o.s, o.s.StateOf, func(ctx context.Context, c *Session) (State, error) {
		forgetting, asked := o.s.forgetting.Load(), time.Now()
		unfencing, at := o.s.Unfencing.Load(), o.s.Stops.reading()
		st, err := c.dialect.State(ctx, c)
		if err != nil {
			return st, err
		}
		// read_only has stayed on, and a switch's fence waits for that statement.
		if lifted := unfencing%2 == 1 || o.s.Unfencing.Load() != unfencing; lifted && st.HalfOpen {
			st.ReadOnly, st.HalfOpen, st.Scripted = true, false, false
		}
		if forgetting || o.s.forgetting.Load() { // the promotion has answered that the server is no replica
			st.Replication = nil
		}
		o.s.channel.judge(&st)
		if err := o.s.judgeStops(ctx, c, at, &st); err != nil { // the next reading tries again
			o.s.Log.Debug("cannot see whether the applier is about to stop", "error", err)
		}
		o.source.saw(st.Replication, asked)
		if err := o.commits(ctx, c, &st); err != nil { // the rest is known
			st.Commits = nil
			o.s.Log.Debug("cannot see whether commits stand still", "error", err)
		}
		return st, nil
	})
	st.Address = o.s.Cfg.Address
	if o.ackReceiver.due(st, err) {
		if err := o.s.wakeAckReceiver(ctx); err != nil {
			o.s.Log.Debug("cannot wake the semi-sync ACK receiver", "error", err)
		}
	}
	if err == nil {
		err = o.s.KeepReady(ctx)
	}
	if err != nil {
		return st, fmt.Errorf("state of %s: %w", o.s.Cfg.Address, err)
	}
	o.position(ctx, &st)
	return st, nil
}

// position adds the binary log's file and position if they are readable now. A server with stalled commits is still
// alive, and comparisons need only GTIDs.
func (o *Roles) position(ctx context.Context, st *State) {
	if st.SemiSync.WaitSessions > 0 || o.s.BinlogEnd.Hangs() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, PositionTimeout)
	defer cancel()
	end, err := Ask(ctx, o.s, o.s.BinlogEnd, func(ctx context.Context, c *Session) (b Binlog, err error) {
		b.File, b.Position, err = o.steps.BinlogEnd(ctx, c)
		return b, err
	})
	if err == nil {
		st.BinlogFile, st.BinlogPosition = end.File, end.Position
	}
}

// commits lists the commits in flight. It writes nothing, because a test commit would take a GTID. The list stays empty
// while the binary log advances or a commit waits for an acknowledgement.
func (o *Roles) commits(ctx context.Context, c *Session, st *State) error {
	now := st.GTIDBinlogPos
	if st.Flavor == MySQL { // there a stalled commit is logged, too
		now = st.GTIDSlavePos
	}
	last := o.committed.Swap(&now)
	st.Commits = &Commits{}
	if last == nil || *last != now || st.SemiSync.WaitSessions > 0 {
		return nil
	}
	list, err := c.Query(ctx, "look for commits", o.sql.Commits)
	if err != nil || len(list) == 0 {
		return err
	}
	p, unknown := o.s.Attach(ctx, "")
	full := st.Flavor == MySQL && o.s.BinlogEnd.Hangs() && logVolumeFull(ctx, c, p) // MySQL has no state for that wait
	for _, r := range list {
		commit := Commit{Query: r.Uint("QUERY_ID"), For: cmp.Or(o.sql.CommitWaits[r["STATE"]], WaitsForDisk)}
		if commit.For == WaitsForRoom && !o.s.BinlogEnd.Hangs() {
			continue // a temporary file, which blocks no commit
		}
		if commit.For == WaitsForDisk && full {
			commit.For = WaitsForRoom
		}
		if unknown == nil {
			commit.Work, err = ProcessorTime(fmt.Sprintf("/proc/%d/task/%s/stat", p.PID, r["TID"]))
			commit.Measured = err == nil
		}
		st.Commits.List = append(st.Commits.List, commit)
	}
	if unknown == nil {
		if st.Commits.Written, err = o.s.Written(ctx, c, p.PID, st.DataDir); err != nil {
			return err
		}
	}
	err = nil
	if slices.ContainsFunc(st.Commits.List, func(c Commit) bool { return c.For == WaitsForLock }) {
		st.Commits.Blockers, err = o.steps.Blockers(ctx, c)
	}
	return err
}

// logVolumeFull reports whether the binary log's volume is known to be full. p is zero if the process is not visible.
func logVolumeFull(ctx context.Context, c *Session, p Process) bool {
	const least = 64 << 10 // bytes; a file system may refuse a write with a few blocks left
	name, err := c.Value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
	if err != nil || name == "" {
		return false
	}
	free, err := diskFree(fmt.Sprintf("/proc/%d/root%s", p.PID, filepath.Dir(name))) // the server may have its own mount namespace
	if err != nil {
		free, err = diskFree(filepath.Dir(name))
	}
	return err == nil && free < least
}

// fromLiteral matches a statement from its first string or number on, because a literal may be a secret.
var fromLiteral = regexp.MustCompile(`(?s)(['"]|\b\d).*`)

// DescribeBlockers names sessions from rows with the columns ID, USER, HOST, SINCE, COMMAND and INFO.
func DescribeBlockers(list []Record) string {
	if len(list) == 0 {
		return "a session that was not found (SHOW PROCESSLIST)"
	}
	names := make([]string, len(list))
	for i, r := range list {
		does := "idle"
		if r["COMMAND"] != "Sleep" {
			does = fromLiteral.ReplaceAllString(r["INFO"], "")
		}
		names[i] = fmt.Sprintf("session %s of %s from %s, since %s: %s", r["ID"], r["USER"], r["HOST"], r["SINCE"], strings.Join(strings.Fields(does), " "))
	}
	return Listed(names)
}

// Activity reads the counters. It fails if the server's process is not visible.
func (o *Roles) Activity(ctx context.Context) (Activity, error) {
	c, err := o.s.Session(ctx, o.s.Work)
	if err != nil {
		return Activity{}, err
	}
	defer c.Close()
	v, err := c.Settings(ctx, "read the redo log's position", "SHOW GLOBAL STATUS LIKE '"+o.sql.RedoEnd+"'")
	if err != nil {
		return Activity{}, err
	}
	p, err := o.s.Attach(ctx, "")
	if err != nil {
		return Activity{}, err
	}
	ticks, err := ProcessorTime(fmt.Sprintf("/proc/%d/stat", p.PID))
	return Activity{At: time.Now(), Processor: time.Duration(ticks) * ClockTick, Redo: int64(v.Uint(o.sql.RedoEnd))}, err
}
