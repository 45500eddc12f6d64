package route

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/series"
)

// A server answers a question with one value of seven fields, between bars:
//
//	server_id | its name in GTIDs | read_only | size of its replication filters | logged | applied | checksum of its defaults
//
// On MariaDB logged and applied are gtid_binlog_pos and gtid_slave_pos. On MySQL they are gtid_owned and gtid_executed.
const (
	mariaDBFilters = "LENGTH(CONCAT_WS('',@@replicate_do_db,@@replicate_ignore_db,@@replicate_do_table,@@replicate_ignore_table," +
		"@@replicate_wild_do_table,@@replicate_wild_ignore_table))"
	mysqlFilters = "(SELECT COUNT(*) FROM performance_schema.replication_applier_filters WHERE FILTER_RULE<>'')"
	noFilters    = "0"

	// defaultsSum covers the globals that a connection takes at its login, and that commonly change a read's answer.
	defaultsSum = "CRC32(CONCAT_WS(',',@@global.time_zone,@@global.sql_mode,@@global.lc_time_names,@@global.default_week_format," +
		"@@global.div_precision_increment,@@global.group_concat_max_len,@@global.sql_select_limit,@@global.init_connect))"
)

var errAnswer = errors.New("the server's position is not understood")

// ReadUncommitted is the isolation level whose reads show rows that only the primary has.
const ReadUncommitted = "READ-UNCOMMITTED"

// IsolationVariable is the name that all supported versions of a flavour know.
func IsolationVariable(mariaDB bool) string {
	if mariaDB {
		return "tx_isolation"
	}
	return "transaction_isolation"
}

// positionQuery returns the question. With owned, MySQL also names the commits that still wait for an acknowledgement.
// The primary is spared the checksum, and names only its default isolation level.
func positionQuery(mariaDB, primary, owned bool, filters string) string {
	origin, logged, applied := "@@global.server_uuid", "''", "@@global.gtid_executed"
	switch {
	case mariaDB:
		origin, logged, applied = "@@global.server_id", "@@global.gtid_binlog_pos", "@@global.gtid_slave_pos"
	case owned:
		logged = "@@global.gtid_owned"
	}
	defaults := "@@global." + IsolationVariable(mariaDB)
	if !primary {
		defaults = "CONCAT(" + defaults + "," + defaultsSum + ")"
	}
	return "SELECT CAST(CONCAT_WS('|',@@global.server_id," + origin + ",@@global.read_only," + filters + "," + logged + "," + applied + "," + defaults +
		") AS BINARY) p LIMIT 1"
}

// waitQuery lets a replica pause until it has a position. Its result proves nothing: MariaDB's function ignores the server
// id, and never succeeds on a promoted server. Only the position that is read afterwards counts.
func waitQuery(mariaDB bool, want *position) string {
	function := "WAIT_FOR_EXECUTED_GTID_SET"
	if mariaDB {
		function = "MASTER_GTID_WAIT"
	}
	return fmt.Sprintf("DO %s('%s',%g)", function, want.has, patience.Seconds())
}

// position is one answer of a server. Equal answers share one position, and so its last comparison.
type position struct {
	text             string
	serverID, origin string
	readOnly         bool
	filtered         bool
	defaults         string   // see defaultsSum
	has              gtid.Set // on the primary every commit so far, on a replica what it has applied
	own              gtid.Set // MariaDB's domains that end with a write of the replica itself

	judged atomic.Pointer[comparison]
}

// comparison says why a position does not serve a reader that needs want, or None.
type comparison struct {
	want *position
	why  Reason
}

// sample is a position that a server had at some moment after sent.
type sample struct {
	*position
	sent lease.Instant
}

// parsePosition reads an answer to positionQuery.
func parsePosition(text string, mariaDB, primary bool) (*position, error) {
	f := strings.Split(text, "|")
	if len(f) != 7 {
		return nil, fmt.Errorf("%w: it has %d fields", errAnswer, len(f))
	}
	p := &position{text: text, serverID: f[0], origin: f[1], readOnly: !series.Writable(f[2]), filtered: f[3] != "0", defaults: f[6]}
	logged, errLogged := gtid.Parse(withoutOwners(f[4]))
	applied, errApplied := gtid.Parse(f[5])
	switch {
	case !mariaDB:
		p.has = applied.Union(logged)
	case primary: // a cloned server has applied more than it has logged
		p.has = logged.Union(applied.Drop(func(id gtid.ID) bool { return logged.Last(id.Domain) != gtid.ID{} }))
	default:
		p.has, p.own = applied, logged.From(p.origin)
	}
	if err := errors.Join(errLogged, errApplied, p.has.Err()); err != nil {
		return nil, fmt.Errorf("%w: %w", errAnswer, err)
	}
	return p, nil
}

// withoutOwners removes the thread ids from gtid_owned, as in UUID:7#12:8#15.
func withoutOwners(text string) string {
	parts := strings.Split(text, "#")
	for i := range parts[1:] {
		parts[i+1] = strings.TrimLeft(parts[i+1], "0123456789")
	}
	return strings.Join(parts, "")
}

// judge returns None if a replica at p has everything of the primary's position want, and nothing of another history.
func (p *position) judge(want *position) Reason {
	if v := p.judged.Load(); v != nil && v.want == want {
		return v.why
	}
	why := None
	switch {
	case p.filtered, !p.readOnly, p.strays(want):
		why = Doubt
	case waits && !p.has.Covers(want.has):
		why = Lag
	}
	p.judged.Store(&comparison{want, why})
	return why
}

// strays reports whether a replica has a transaction that the primary neither had at want nor can have written since.
// A read-only primary is a standby's, and passes on the transactions of any server but that replica.
func (p *position) strays(want *position) bool {
	if !p.has.IsMariaDB() && !want.has.IsMariaDB() && !p.own.IsMariaDB() {
		if want.readOnly {
			return !p.has.Minus(want.has).From(p.origin).Empty()
		}
		return !p.has.Minus(want.has).Without(want.origin).Empty()
	}
	ids, err := want.has.IDs()
	if err != nil || p.has.IsMySQL() || !want.has.Covers(p.own) {
		return true
	}
	for _, id := range ids { // MariaDB's positions compare by number alone
		at := p.has.Last(id.Domain)
		if at.Seq == id.Seq && at != id || at.Seq > id.Seq && !want.readOnly && gtid.PositionOf(at).From(want.origin).Empty() {
			return true
		}
	}
	return false
}
