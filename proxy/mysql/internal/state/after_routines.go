package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/defaults"
	"github.com/zerokeeper/zero/proxy/mysql/internal/routines"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Most routines leave nothing in their session. Unpin proves that outside a switch, so that the session can share its
// connection, read on replicas and survive a failover. It is stricter than Inspect, because a session in doubt can simply stay.

// keptReason is why a session that has run a routine stays pinned.
type keptReason uint8

const (
	notKept keptReason = iota
	keptForLock
	keptForUnlisted
	keptForPrepare
	keptForTable
	keptForSetting
	keptForCount
	keptForWarnings
	keptForDoubt
	keptReasons // the number of reasons
)

// keptTexts are labels of a metric, so they have no names from SQL.
var keptTexts = [keptReasons]string{
	keptForLock:     "a routine has left a lock or a HANDLER",
	keptForUnlisted: "it has run a routine and the server does not list locks",
	keptForPrepare:  "a routine may have left a statement of PREPARE",
	keptForTable:    "a routine may have left a temporary table",
	keptForSetting:  "a routine has left a setting that cannot be restored",
	keptForCount:    "it runs routines and has a row count that cannot be restored",
	keptForWarnings: "earlier warnings may have outlasted its routine",
	keptForDoubt:    "it has run a routine and the server does not describe its state",
}

func (r keptReason) String() string { return keptTexts[r] }

// afterRoutines is what has happened since a session first ran hidden code that is still unexamined.
type afterRoutines struct {
	ran       time.Time  // of the latest routine, or of the latest Unpin
	answered  time.Time  // of the latest command
	whyPinned keptReason // why Unpin has failed, until a statement may have changed that
	dynamic   bool       // the code may have changed sql_mode or the client's character set, which a routine cannot
	ended     bool       // the client has ended a transaction since the latest routine
	written   uint64     // bytes to the server before the first such command
}

// note records an answered command.
func (a *afterRoutines) note(x *Statement) {
	info := x.Info
	a.answered, a.dynamic, a.ended = time.Now(), a.dynamic || info.Dynamic, info.Unseen == "" && (a.ended || info.Ends(0))
	if info.Unseen != "" || a.ran.IsZero() {
		a.ran = a.answered
	}
	if info.Unseen != "" || info.Effects != nil || info.Ends(0) || a.whyPinned == keptForLock || a.whyPinned == keptForUnlisted {
		a.whyPinned = notKept
	}
}

// caller keeps a session that runs routines on its connection while that has a value which a move would lose without an error.
type caller struct {
	calls     bool       // the session has run a routine or dynamic SQL
	whyPinned keptReason // why it is pinned until its next statement
}

// noteCaller precedes noteLeftovers.
func (rec Recorder) noteCaller(x *Statement) {
	s, c := rec.state, &rec.state.caller
	if c.calls = c.calls || s.Unpins && x.Info.Unseen != ""; !c.calls || x.Prepares != nil {
		return
	}
	c.whyPinned = notKept
	switch {
	case x.Err != nil:
	case !x.CountSaved && (x.Last.Affected > maxRoutineCount || x.Last.Affected > 1 && !rec.conn.MariaDB): // see setCounts
		c.whyPinned = keptForCount
	case rec.conn.MariaDB && x.Info.Unseen != "" && x.Last.Warnings == 0 && s.Has(sqltext.LeftWarnings): // only a table clears them
		c.whyPinned = keptForWarnings
	}
}

// MayUnpin reports whether only hidden code pins the session, and Unpin has not yet looked at its effects. A question could use
// up a one-time setting, so none may be pending.
func (in Inspector) MayUnpin() bool {
	s := in.state
	unexamined := s.Unpins && s.unseen != "" && in.WhyStillPinned() == ""
	return unexamined && in.conn != nil && in.conn.Tracks() && !s.staysDespiteUnpin()
}

// staysDespiteUnpin reports whether something other than hidden code keeps the session on its connection.
func (s *State) staysDespiteUnpin() bool {
	return s.Bound() || s.nextTransaction || s.profiled || len(s.once)+len(s.pins)+len(s.computed)+len(s.tempTables) > 0
}

// WhyStillPinned says why routines keep the session pinned although it may be unpinned, or "".
func (in Inspector) WhyStillPinned() string {
	if s := in.state; s.unseen != "" && s.after.whyPinned != notKept {
		return s.after.whyPinned.String()
	}
	return in.state.caller.whyPinned.String()
}

// Activity returns when a session for which MayUnpin holds has run its latest routine, and its latest command.
func (in Inspector) Activity() (routine, command time.Time) {
	return in.state.after.ran, in.state.after.answered
}

// Overwrites reports whether a statement replaces the counts and warnings without reading them, so that the client cannot
// notice an Unpin before it.
func (in Inspector) Overwrites(info *sqltext.Analysis) bool {
	return info.Class > sqltext.ClassSession && info.Leaves != 0 && info.Reads == 0 && info.Unseen == "" && !in.state.found.unread()
}

// Unpin records what hidden code has done to the session, if another connection can be given all of it. Otherwise the session
// keeps what it has, and stays pinned. The counts are saved as by SaveLeftovers. Errors are as for Inspect.
func (in Inspector) Unpin(account GroupAccount) error {
	s := in.state
	s.after.ran, s.after.whyPinned = time.Now(), keptForDoubt
	if !in.usable() || in.conn.Severed(in.gate) || s.Prepared.Unmovable() != "" {
		return nil
	}
	locked, err := routines.HoldsLocks(in.conn, func(text string) ([][][]byte, error) {
		return account.Query(in.conn.Primary.Address, text, s.cfg.SetupTimeout)
	})
	switch {
	case err != nil:
		account.Warn("cannot list the locks of a session that has run a routine, so it stays pinned: run zeroagent init on the server again",
			"host_group", s.group, "address", in.conn.Primary.Address, "needs", routines.LocksNeed(in.conn), "error", err)
		s.after.whyPinned = keptForUnlisted
		return nil
	case locked:
		s.after.whyPinned = keptForLock
		return nil
	}
	ended := s.after.ended
	kept, savepoints, err := in.recordHidden(account)
	if isRefusal(err) {
		s.cfg.Log.Debug("cannot examine a session", "address", in.conn.Primary.Address, "error", err)
	} else if err != nil {
		return err
	}
	if s.unseen != "" {
		s.after.whyPinned = cmp.Or(kept, keptForDoubt)
	}
	texts := []string{clearSignal}
	if !s.Autocommit() && (ended || !savepoints) { // the questions have taken metadata locks
		texts = append(texts, "COMMIT AND NO CHAIN NO RELEASE")
	}
	if _, err := in.conn.RunAll(texts); !isRefusal(err) {
		return err
	}
	return nil
}

// recordHidden is Unpin for a session without locks. savepoints is false if the connection is known to have run no SAVEPOINT.
func (in Inspector) recordHidden(account GroupAccount) (kept keptReason, savepoints bool, _ error) {
	s, b := in.state, in.conn
	if s.reportDue { // the answer to a question would carry the report away
		if err := s.LearnStatus(b); err != nil {
			return notKept, true, err
		}
	}
	if saved, err := in.SaveLeftovers(true); !saved {
		return notKept, true, err
	}
	s.left.lose(sqltext.LeftWarnings)
	if err := in.runClock(); err != nil {
		return notKept, true, err
	}
	traces, err := routines.ReadTraces(b, in.questionTimeout())
	if err != nil {
		return notKept, true, err
	}
	if kept, err = in.judge(traces); kept == notKept && err == nil {
		err = in.recordVariables(account, traces)
	}
	return kept, traces.Savepoints > 0, err
}

// judge returns why the traces keep a session pinned, or notKept.
func (in Inspector) judge(t routines.Traces) (kept keptReason, _ error) {
	s := in.state
	s.profiled = t.Profiled
	switch {
	case t.Special, t.Profiled, strings.ContainsFunc(t.Role, func(r rune) bool { return r > '~' }): // such a name depends on character sets
		return keptForSetting, nil
	case !t.CountSince(s.after.written):
		return keptForDoubt, nil
	case !t.OnlyPrepared(s.countPrepared(), len(in.conn.Stmts)):
		return keptForPrepare, nil
	case t.Savepoints > 0 && !s.Autocommit() && !s.after.ended: // no status flag shows a transaction that has only a savepoint
		return keptForDoubt, nil
	case t.Creates == 0 || s.hidden.reason.Text != "":
		return notKept, nil
	}
	s.hidden.reason = Pin{Text: keptForTable.String()}
	err := in.forgetDroppedTables()
	if s.hidden.reason.Text != "" {
		kept = keptForTable
	}
	s.hidden.reason = Pin{} // a switch judges for itself
	return kept, err
}

// recordVariables runs the inspection of a switch, with the variables that it would miss.
func (in Inspector) recordVariables(account GroupAccount, t routines.Traces) error {
	s, before := in.state, in.state.seq
	var more []string
	if s.login.values.Known() { // a variable may equal the current global, and yet differ from the login's
		now, err := s.Defaults.Read(in.conn, in.questionTimeout())
		if err != nil {
			return err
		}
		for _, setting := range s.login.values.Missing(now, defaults.SameServer) {
			more = append(more, setting.Name)
		}
	}
	if _, set := s.records["timestamp"]; set || t.FixedClock {
		more = append(more, "timestamp")
	}
	for key := range s.records {
		if strings.HasPrefix(key, "transaction ") {
			more = append(more, "tx_isolation", "tx_read_only", "transaction_isolation", "transaction_read_only")
		}
	}
	// A statement that was prepared under other records of the scope does not run on replicas, so those records should stay.
	sameScope := !s.scopeUnknown && !s.after.dynamic && in.resultsAsRecorded(t)
	if !sameScope {
		more = append(more, scopeVariables...)
	}
	in.amendKeys = func(keys []string) []string {
		return slices.DeleteFunc(append(keys, more...), func(key string) bool { return sameScope && isScopeKey(key) })
	}
	if err := in.Inspect(account); err != nil || s.unseen != "" {
		return err
	}
	if in.conn.MariaDB { // it does not count SET ROLE
		role := "NONE"
		if t.Role != "" {
			role = sqltext.QuoteName(t.Role)
		}
		s.keep("role", "SET ROLE "+role)
	}
	return in.tryRecords(before)
}

// resultsAsRecorded reports whether the records give the session's character_set_results. It is the only part of the scope
// that a server does not put back after a routine.
func (in Inspector) resultsAsRecorded(t routines.Traces) bool {
	records := in.state.records
	names := max(records["names"].seq, records["charset"].seq)
	if r := records["character_set_results"]; r.seq > names {
		_, value, _ := strings.Cut(r.text, "=")
		return strings.EqualFold(strings.Trim(value, "'"), cmp.Or(t.ResultsCharset, "NULL")) || strings.Contains(value, fmt.Sprintf(" X'%X'", t.ResultsCharset))
	}
	return t.ResultsCharset == t.ClientCharset && records["character_set_client"].seq <= names
}

// tryRecords runs the settings that were recorded after seq, which changes nothing. A routine's definer may set variables that
// the session's account may not, and the next connection would find that out too late.
func (in Inspector) tryRecords(seq uint64) error {
	var records []record
	for key, r := range in.state.records {
		if r.seq > seq && key[0] != '@' {
			records = append(records, r)
		}
	}
	slices.SortFunc(records, record.compare)
	var texts []string
	for _, r := range records {
		texts = append(texts, r.text)
	}
	_, err := in.conn.RunAll(texts)
	if isRefusal(err) {
		in.state.pin(keptForSetting.String())
	}
	return err
}
