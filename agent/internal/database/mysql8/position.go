package mysql8

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// parseSet reads a set of MySQL's.
func parseSet(text string) (gtid.Set, error) {
	set, err := gtid.Parse(text)
	if err == nil && set.IsMariaDB() {
		err = fmt.Errorf("%w: %q is a position of MariaDB, and the server is MySQL", gtid.ErrMixed, core.Clip(text))
		return gtid.Unknown(err), err
	}
	return set, err
}

func (steps) ParsePosition(text string) (gtid.Set, error) { return parseSet(text) }

var (
	// gtid_owned has no separator between a session's number and the next UUID, whose length is fixed.
	ownedUUID = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	ownedBy   = regexp.MustCompile(`#\d+`)
)

// parseOwned reads gtid_owned, which is UUID:NUMBER#SESSION:NUMBER#SESSIONUUID:NUMBER#SESSION.
func parseOwned(text string) (gtid.Set, error) {
	text = ownedUUID.ReplaceAllString(text, " $0")
	text = strings.ReplaceAll(ownedBy.ReplaceAllString(text, ""), ",", " ")
	return parseSet(strings.Join(strings.Fields(text), ","))
}

// history is what a server says about its transactions.
type history struct {
	id, uuid                string
	owned, executed, purged gtid.Set
}

// readHistory needs no privilege. It reads the owned GTIDs first, so that a commit between the two statements is in one set.
func readHistory(ctx context.Context, c *core.Session) (h history, err error) {
	owned, err := c.Value(ctx, "read gtid_owned", "SELECT @@global.gtid_owned")
	if err != nil {
		return h, err
	}
	v, err := c.One(ctx, "read gtid_executed",
		"SELECT @@global.server_id AS id, @@global.server_uuid AS uuid, @@global.gtid_executed AS executed, @@global.gtid_purged AS purged")
	if err != nil {
		return h, err
	}
	var err1, err2, err3 error
	h.id, h.uuid = v["id"], v["uuid"]
	h.owned, err1 = parseOwned(owned)
	h.executed, err2 = parseSet(v["executed"])
	h.purged, err3 = parseSet(v["purged"])
	return h, cmp.Or(err1, err2, err3)
}

// logged returns the transactions that the binary log has or had. gtid_executed omits the commits that wait for an
// acknowledgement, although replicas may have them (L11). What a running applier owns is not logged yet. r may be nil.
func (h history) logged(r *core.Replication) gtid.Set {
	if r.Applying() {
		return h.executed
	}
	return h.executed.Union(h.owned)
}

func (steps) Logged(ctx context.Context, c *core.Session) (string, error) {
	var b core.Binlog
	err := steps{}.AddPositions(ctx, c, &b, nil)
	return b.GTIDBinlogPos, err
}

func (steps) Applied(ctx context.Context, c *core.Session) (string, error) {
	h, err := readHistory(ctx, c)
	return h.executed.String(), err
}

func (steps) AddPositions(ctx context.Context, c *core.Session, b *core.Binlog, r *core.Replication) error {
	h, err := readHistory(ctx, c)
	if err == nil && r == nil && !h.owned.Empty() {
		r, _, err = c.Replication(ctx)
	}
	if err != nil {
		return err
	}
	logged := h.logged(r).String()
	b.GTIDBinlogPos, b.GTIDBinlogState, b.GTIDSlavePos = logged, logged, h.executed.String()
	return nil
}

func (t steps) BinlogEnd(ctx context.Context, c *core.Session) (string, uint64, error) {
	v, _ := t.Greeted()
	return c.BinlogEnd(ctx, showLogStatus(v))
}

// showLogStatus returns the statement that shows the binary log's end and its filters.
func showLogStatus(v core.Version) string {
	if v.AtLeast(8, 2) {
		return "SHOW BINARY LOG STATUS"
	}
	return "SHOW MASTER STATUS"
}

// MayRotate refuses while nobody can acknowledge a waiting commit. The rotation would wait behind that commit, and would
// block every reading of the binary log's end (H9).
func (t steps) MayRotate(ctx context.Context, c *core.Session) error { return t.HopelessAck(ctx, c) }

func (steps) Await(ctx context.Context, c *core.Session, want gtid.Set, slice time.Duration) (bool, error) {
	slice = max(slice, time.Millisecond) // a timeout of 0 never ends (H8)
	v, err := c.Value(ctx, "wait for gtid", "SELECT WAIT_FOR_EXECUTED_GTID_SET(?, "+core.Seconds(slice)+")", want.String())
	return v == "0", err
}

// Reached only refuses incomplete data, because a set has each transaction that it names (L10).
func (steps) Reached(ctx context.Context, c *core.Session, _ *core.Replication) error {
	return refuseIncomplete(ctx, c)
}

// SetAtStart returns the server's transactions without those that it has written since its process started. The result
// is later if the binary log of the start was purged.
func (s *Server) SetAtStart(ctx context.Context) (gtid.Set, error) {
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return gtid.Unknown(err), err
	}
	defer c.Close()
	set, err := setAtStart(ctx, c)
	if err != nil {
		return gtid.Unknown(err), fmt.Errorf("position of %s at its start: %w", s.Cfg.Address, err)
	}
	return set, nil
}

func setAtStart(ctx context.Context, c *core.Session) (gtid.Set, error) {
	h, err := readHistory(ctx, c)
	if err != nil {
		return gtid.Set{}, err
	}
	base, err := c.Value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
	if err != nil || base == "" {
		return h.executed, err
	}
	logs, err := c.Query(ctx, "show binary logs", "SHOW BINARY LOGS")
	if err != nil || len(logs) == 0 {
		return h.executed, err
	}
	first := len(logs) - 1
	for first > 0 && core.RotatedInto(filepath.Join(filepath.Dir(base), filepath.Base(logs[first]["Log_name"])), c.KeyFinder(ctx)) {
		first--
	}
	before, err := errantLog{path: logs[first]["Log_name"]}.previous(ctx, c)
	return h.executed.Without(h.uuid).Union(before).Union(h.purged), err // a clone's first file lacks what the clone brought
}

// PassOver adds transactions to a replica's gtid_purged without applying them, so that its source does not have to supply them.
func (s *Server) PassOver(ctx context.Context, transactions string) error {
	set, err := parseSet(transactions)
	if err != nil {
		return err
	}
	return s.Change(ctx, "add to gtid_purged", func(c *core.Session) error {
		h, err := readHistory(ctx, c)
		if set = set.Minus(h.executed); err != nil || set.Empty() {
			return err
		}
		return c.Exec(ctx, "set gtid_purged", "SET GLOBAL gtid_purged = '+"+set.String()+"'")
	})
}
