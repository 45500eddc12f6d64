package mariadb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
)

// takeBackTimeout bounds the search for errant transactions in one file of the binary log.
const takeBackTimeout = 20 * time.Second

// TakeBack makes a read-only server forget errant transactions that carry no data. A FLUSH without LOCAL is such a
// transaction, and its GTID breaks replication. TakeBack deletes the binary log but keeps the remaining GTID state and
// the relay log. ErrErrantData names a statement with data, or a transaction that it has displaced, and means that nothing changed.
func (s *Server) TakeBack(ctx context.Context, sourceState string) error {
	source, err := core.ParseGTIDState(sourceState)
	if err != nil {
		return fmt.Errorf("take back errant transactions: state of the source: %w", err)
	}
	return s.change(ctx, "take back errant transactions", func(c *session) error { return s.takeBack(ctx, c, source) })
}

func (s *Server) takeBack(ctx context.Context, c *session, source core.GTIDState) error {
	if on, err := c.ReadOnly(ctx); err != nil || !on {
		return cmp.Or(err, errors.New("the server is not read-only"))
	}
	r, err := c.SingleSource(ctx)
	if err != nil {
		return err
	}
	if gap := c.skipped(ctx, r); gap != nil { // restarting the thread would hide the gap
		return c.judgeGap(ctx, gap, source)
	}
	receives := r.ReceiverRuns()
	errant, _, _, err := c.errant(ctx, source, receives)
	if err != nil {
		return err
	}
	what, err := c.errantStatements(ctx, errant, source)
	if err != nil {
		return err
	}
	if r != nil {
		if _, err := c.stopApplying(ctx); err != nil {
			return err
		}
	}
	now, logged, applied, err := c.errant(ctx, source, receives) // the applier is stopped now
	if err == nil && !slices.Equal(now, errant) {
		err = errors.New("there are more by now")
	}
	moved := false
	if err == nil {
		left := stateWithout(logged, errant, source)
		if err = s.announceReset(ctx, c, left); err == nil {
			moved = retreat(applied, errant, left)
			err = c.beginLogAnew(ctx, left, applied, moved)
		}
	}
	if receives && !moved && !s.Stops.ApplierStoppedByHand() { // a running IO thread keeps the relay log; otherwise Follow restarts the applier
		err = errors.Join(err, c.Exec(ctx, "start applying", "START SLAVE SQL_THREAD"))
	}
	if err == nil {
		s.Log.Warn("errant transactions without data were taken back, and the binary log was reset: FLUSH LOCAL writes none", "errant", core.JoinGTIDs(errant), "statements", what)
	}
	return err
}

// BeforeReset makes TakeBack call keep before it deletes the binary log. keep gets the files, and the state with which the
// new log begins. An error of keep prevents the reset.
func (s *Server) BeforeReset(keep func(ctx context.Context, paths []string, next core.GTIDState) error) {
	s.beforeReset.Store(&keep)
}

func (s *Server) announceReset(ctx context.Context, c *session, next core.GTIDState) error {
	keep := s.beforeReset.Load()
	if keep == nil {
		return nil
	}
	paths, err := c.BinlogPaths(ctx)
	if err != nil {
		return err
	}
	return (*keep)(ctx, paths, next)
}

// errant returns the logged transactions that the source lacks, and the server's positions. On a receiving replica only
// local writes count, as in checkErrant.
func (c *session) errant(ctx context.Context, source core.GTIDState, receives bool) (errant []core.GTID, logged core.GTIDState, applied core.GTIDPos, err error) {
	all, err := c.One(ctx, "read gtid positions", "SELECT @@global.server_id AS id, @@global.gtid_binlog_state AS st, @@global.gtid_slave_pos AS s")
	if err != nil {
		return nil, nil, nil, err
	}
	if logged, err = core.ParseGTIDState(all["st"]); err != nil {
		return nil, nil, nil, err
	}
	if applied, err = core.ParseGTIDPos(all["s"]); err != nil {
		return nil, nil, nil, err
	}
	errant = slices.DeleteFunc(core.Errant(logged, source), func(g core.GTID) bool { return receives && uint64(g.Server) != all.Uint("id") })
	if len(errant) == 0 {
		err = core.ErrNoErrants
	}
	return errant, logged, applied, err
}

// beginLogAnew deletes the binary log and sets its state to left. With moved it also rewinds gtid_slave_pos, which
// named an errant transaction of this server or its old source.
func (c *session) beginLogAnew(ctx context.Context, left core.GTIDState, applied core.GTIDPos, moved bool) error {
	if moved {
		if err := c.Exec(ctx, "stop slave", "STOP SLAVE"); err != nil {
			return err
		}
	}
	if err := c.Exec(ctx, "reset the binary log", "RESET MASTER"); err != nil {
		return err
	}
	if err := c.Exec(ctx, "keep the state of the binary log", "SET GLOBAL gtid_binlog_state='"+core.JoinGTIDs(lastLast(listOf(left)))+"'"); err != nil || !moved {
		return err
	}
	return c.Exec(ctx, "take the position back", "SET GLOBAL gtid_slave_pos='"+applied.String()+"'")
}

// stateWithout returns the state before the errant transactions.
func stateWithout(s core.GTIDState, errant []core.GTID, source core.GTIDState) core.GTIDState {
	left := s.Merge(nil)
	for _, g := range errant {
		o := core.Origin{Domain: g.Domain, Server: g.Server}
		if left[o] = source[o]; left[o] == 0 {
			delete(left, o)
		}
	}
	return left
}

// retreat moves p back in each domain where it points at an errant transaction. left is the GTID state without the errant
// transactions, and gives the new position.
func retreat(p core.GTIDPos, errant []core.GTID, left core.GTIDState) (moved bool) {
	for _, g := range errant {
		if at := p[g.Domain]; at.Server != g.Server || at.Seq != g.Seq {
			continue
		}
		delete(p, g.Domain)
		if last := left.Set().Last(g.Domain); last.Seq > 0 {
			p[g.Domain] = core.GTID(last)
		}
		moved = true
	}
	return moved
}

// errantStatements lists the errant statements. Anything except a FLUSH or the emptying of a MEMORY table causes ErrErrantData.
func (c *session) errantStatements(ctx context.Context, errant []core.GTID, source core.GTIDState) (string, error) {
	files, err := c.errantFiles(ctx, source)
	if err != nil {
		return "", err
	}
	e := errantReader{source: source, origins: map[core.Origin]bool{}, emptied: map[[2]string]core.GTID{}}
	for _, g := range errant {
		e.origins[core.Origin{Domain: g.Domain, Server: g.Server}] = true
	}
	if err := c.eachBinlogEvent(ctx, files, e.event); err != nil { // newest first
		return "", err
	}
	for table, g := range e.emptied {
		if memory, err := c.isMemoryTable(ctx, table); err != nil || !memory {
			return "", cmp.Or(err, fmt.Errorf("%w: %s is TRUNCATE TABLE", core.ErrErrantData, g))
		}
	}
	if len(e.found) == 0 || !source.Contains(e.began) {
		return "", fmt.Errorf("%w: %s is not in the binary log any more: what it did is not known", core.ErrErrant, core.JoinGTIDs(errant))
	}
	return core.Listed(e.found), nil
}

func (c *session) eachBinlogEvent(ctx context.Context, files []string, event func(core.Record) error) error {
	defer func(usual time.Duration) { c.Timeout = usual }(c.Timeout)
	c.Timeout = takeBackTimeout
	for _, file := range files {
		quoted, err := core.QuoteMax("binary log", filepath.Base(file), core.MaxPathLiteral)
		if err == nil {
			err = c.Each(ctx, "read the binary log", "SHOW BINLOG EVENTS IN "+quoted, event)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// parseGTIDEvent takes the Info of a Gtid event. begin is BEGIN or XA START, and empty before a single statement.
func parseGTIDEvent(info string) (begin string, _ core.GTID, _ error) {
	begin, text, _ := strings.Cut(info, "GTID ")
	text, _, _ = strings.Cut(text, " ") // a commit id may follow
	g, err := core.ParseGTID(text)
	return begin, g, err
}

// emptying matches what a server logs when it first opens a MEMORY table after its start. The rows were gone before, and a
// rebuild would bring none back, and log the same again. Not every release adds the comment, so the table's engine decides.
var emptying = regexp.MustCompile("^(?:use `[^`]*`; *)?TRUNCATE TABLE `([^`]+)`\\.`([^`]+)`(?: /\\* generated by server[^*]*\\*/)?$")

// isMemoryTable reads the table's file, because the agent's account sees no user's table.
func (c *session) isMemoryTable(ctx context.Context, table [2]string) (bool, error) {
	const spelled = "CAST(CONVERT(CONVERT(X'%x' USING utf8mb4) USING filename) AS BINARY)"
	r, err := c.One(ctx, "find a table's file", fmt.Sprintf("SELECT @@global.datadir AS dir, "+spelled+" AS db, "+spelled+" AS name", table[0], table[1]))
	return err == nil && omittedtables.IsMemory(filepath.Join(r["dir"], r["db"], r["name"]+".frm")), err
}

// errantReader collects the statements of errant transactions.
type errantReader struct {
	source  core.GTIDState
	origins map[core.Origin]bool // of errant transactions
	began   core.GTIDState       // initial state of the file read last
	open    *core.GTID           // an errant transaction whose statement comes next
	found   []string
	emptied map[[2]string]core.GTID // by database and table
}

func (e *errantReader) event(row core.Record) (err error) {
	switch info := row["Info"]; row["Event_type"] {
	case "Gtid_list":
		e.began, err = core.ParseGTIDState(strings.Trim(info, "[]"))
	case "Gtid":
		e.open = nil
		begin, g, err := parseGTIDEvent(info)
		if err != nil {
			return err
		}
		if o := (core.Origin{Domain: g.Domain, Server: g.Server}); e.origins[o] && g.Seq > e.source[o] {
			if begin != "" {
				return fmt.Errorf("%w: %s changes rows", core.ErrErrantData, g)
			}
			e.open = &g
		}
	case "Query":
		if e.open == nil {
			return nil
		}
		if m := emptying.FindStringSubmatch(info); m != nil {
			e.emptied[[2]string(m[1:])] = *e.open
		} else if !core.Harmless.MatchString(info) {
			return fmt.Errorf("%w: %s is %s", core.ErrErrantData, e.open, core.Verb(info))
		}
		e.found, e.open = append(e.found, core.Clip(info)), nil
	}
	return err
}
