package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
)

// takeBackTimeout bounds the search for errant transactions in one file of the binary log.
const takeBackTimeout = 20 * time.Second

// ErrErrantData is returned by TakeBack if an errant transaction carries data.
var ErrErrantData = errors.New("an errant transaction carries data")

// harmless matches a FLUSH, which changes no data but is logged even on a read-only server. Clients may prefix
// comments.
var harmless = regexp.MustCompile("(?is)^(use `[^`]*`; *)?(/\\*[^!M*][^*]*\\*/ *)*flush\\s")

// OwnWrites reports whether a replica's last logged transaction is local and ahead of replication.
// An unreadable position counts as such a write, so that TakeBack reads it again and reports the error.
func (s State) OwnWrites() bool {
	if s.Replication == nil {
		return false
	}
	logged, err1 := gtid.Parse(s.GTIDBinlogPos)
	applied, err2 := gtid.Parse(s.GTIDSlavePos)
	return err1 != nil || err2 != nil || !applied.Covers(logged.From(strconv.FormatUint(uint64(s.ServerID), 10)))
}

// TakeBack makes a read-only server forget errant transactions that carry no data. A FLUSH without LOCAL is such a
// transaction, and its GTID breaks replication. TakeBack deletes the binary log but keeps the remaining GTID state and
// the relay log. ErrErrantData names a statement with data, and means that nothing changed.
func (s *Server) TakeBack(ctx context.Context, sourceState string) error {
	source, err := ParseGTIDState(sourceState)
	if err != nil {
		return fmt.Errorf("take back errant transactions: state of the source: %w", err)
	}
	return s.change(ctx, "take back errant transactions", func(c *session) error { return s.takeBack(ctx, c, source) })
}

func (s *Server) takeBack(ctx context.Context, c *session, source GTIDState) error {
	if on, err := c.readOnly(ctx); err != nil || !on {
		return cmp.Or(err, errors.New("the server is not read-only"))
	}
	r, err := c.singleSource(ctx)
	if err != nil {
		return err
	}
	if err := c.skipped(ctx, r); err != nil { // restarting the thread would hide the gap
		return err
	}
	receives := r != nil && r.IORunning != "No"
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
		left := logged.without(errant, source)
		if err = s.announceReset(ctx, c, left); err == nil {
			moved = applied.retreat(errant, left)
			err = c.beginLogAnew(ctx, left, applied, moved)
		}
	}
	if receives && !moved { // a running IO thread keeps the relay log; otherwise Follow restarts the applier
		err = errors.Join(err, c.exec(ctx, "start applying", "START SLAVE SQL_THREAD"))
	}
	if err == nil {
		s.log.Warn("errant transactions without data were taken back, and the binary log was reset: FLUSH LOCAL writes none", "errant", joinGTIDs(errant), "statements", what)
	}
	return err
}

// BeforeReset makes TakeBack call keep before it deletes the binary log. keep gets the files, and the state with which the
// new log begins. An error of keep prevents the reset.
func (s *Server) BeforeReset(keep func(ctx context.Context, paths []string, next GTIDState) error) {
	s.beforeReset.Store(&keep)
}

func (s *Server) announceReset(ctx context.Context, c *session, next GTIDState) error {
	keep := s.beforeReset.Load()
	if keep == nil {
		return nil
	}
	paths, err := c.binlogPaths(ctx)
	if err != nil {
		return err
	}
	return (*keep)(ctx, paths, next)
}

// errant returns the logged transactions that the source lacks, and the server's positions. On a receiving replica only
// local writes count, as in checkErrant.
func (c *session) errant(ctx context.Context, source GTIDState, receives bool) (errant []GTID, logged GTIDState, applied GTIDPos, err error) {
	all, err := c.one(ctx, "read gtid positions", "SELECT @@global.server_id AS id, @@global.gtid_binlog_state AS st, @@global.gtid_slave_pos AS s")
	if err != nil {
		return nil, nil, nil, err
	}
	if logged, err = ParseGTIDState(all["st"]); err != nil {
		return nil, nil, nil, err
	}
	if applied, err = ParseGTIDPos(all["s"]); err != nil {
		return nil, nil, nil, err
	}
	errant = slices.DeleteFunc(Errant(logged, source), func(g GTID) bool { return receives && uint64(g.Server) != all.uint("id") })
	if len(errant) == 0 {
		err = ErrNoErrants
	}
	return errant, logged, applied, err
}

// beginLogAnew deletes the binary log and sets its state to left. With moved it also rewinds gtid_slave_pos, which
// named an errant transaction of this server or its old source.
func (c *session) beginLogAnew(ctx context.Context, left GTIDState, applied GTIDPos, moved bool) error {
	if moved {
		if err := c.exec(ctx, "stop slave", "STOP SLAVE"); err != nil {
			return err
		}
	}
	if err := c.exec(ctx, "reset the binary log", "RESET MASTER"); err != nil {
		return err
	}
	if err := c.exec(ctx, "keep the state of the binary log", "SET GLOBAL gtid_binlog_state='"+joinGTIDs(lastLast(left.list()))+"'"); err != nil || !moved {
		return err
	}
	return c.exec(ctx, "take the position back", "SET GLOBAL gtid_slave_pos='"+applied.String()+"'")
}

// without returns the state before the errant transactions.
func (s GTIDState) without(errant []GTID, source GTIDState) GTIDState {
	left := s.Merge(nil)
	for _, g := range errant {
		o := Origin{g.Domain, g.Server}
		if left[o] = source[o]; left[o] == 0 {
			delete(left, o)
		}
	}
	return left
}

// retreat rewinds p to left in each domain where p names an errant transaction.
func (p GTIDPos) retreat(errant []GTID, left GTIDState) (moved bool) {
	for _, g := range errant {
		if at := p[g.Domain]; at.Server != g.Server || at.Seq != g.Seq {
			continue
		}
		delete(p, g.Domain)
		if last := left.Set().Last(g.Domain); last.Seq > 0 {
			p[g.Domain] = GTID(last)
		}
		moved = true
	}
	return moved
}

// errantStatements lists the errant statements. Anything except a FLUSH causes ErrErrantData.
func (c *session) errantStatements(ctx context.Context, errant []GTID, source GTIDState) (string, error) {
	files, err := c.errantFiles(ctx, source)
	if err != nil {
		return "", err
	}
	timeout := c.timeout
	c.timeout = takeBackTimeout
	defer func() { c.timeout = timeout }()
	e := errantReader{source: source, origins: map[Origin]bool{}}
	for _, g := range errant {
		e.origins[Origin{g.Domain, g.Server}] = true
	}
	for _, file := range files { // newest first
		quoted, err := quoteMax("binary log", filepath.Base(file), maxPathLiteral)
		if err == nil {
			err = c.each(ctx, "read the binary log", "SHOW BINLOG EVENTS IN "+quoted, e.event)
		}
		if err != nil {
			return "", err
		}
	}
	if len(e.found) == 0 || !source.Contains(e.began) {
		return "", fmt.Errorf("%w: %s is not in the binary log any more: what it did is not known", ErrErrant, joinGTIDs(errant))
	}
	return listed(e.found), nil
}

// errantReader collects the statements of errant transactions.
type errantReader struct {
	source  GTIDState
	origins map[Origin]bool // of errant transactions
	began   GTIDState       // initial state of the file read last
	open    *GTID           // an errant transaction whose statement comes next
	found   []string
}

func (e *errantReader) event(row record) (err error) {
	switch info := row["Info"]; row["Event_type"] {
	case "Gtid_list":
		e.began, err = ParseGTIDState(strings.Trim(info, "[]"))
	case "Gtid":
		e.open = nil
		kind, text, _ := strings.Cut(info, "GTID ")
		text, _, _ = strings.Cut(text, " ") // a commit id may follow
		g, err := ParseGTID(text)
		if err != nil {
			return err
		}
		if o := (Origin{g.Domain, g.Server}); e.origins[o] && g.Seq > e.source[o] {
			if kind != "" { // BEGIN, XA START
				return fmt.Errorf("%w: %s changes rows", ErrErrantData, g)
			}
			e.open = &g
		}
	case "Query":
		if e.open == nil {
			return nil
		}
		if !harmless.MatchString(info) {
			return fmt.Errorf("%w: %s is %s", ErrErrantData, e.open, verb(info))
		}
		e.found, e.open = append(e.found, clip(info)), nil
	}
	return err
}

// verb returns a statement's first two words. The rest may hold a secret.
func verb(statement string) string {
	if _, after, found := strings.Cut(statement, "`; "); found && strings.HasPrefix(statement, "use `") {
		statement = after
	}
	words := strings.Fields(statement)
	return clip(strings.ToUpper(strings.Join(words[:min(len(words), 2)], " ")))
}
