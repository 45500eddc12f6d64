package mysql

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unique"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/lease"
)

// This file decides whether a command may leave the primary. split_read.go runs it on a replica.

// splitting is a session's state of the read split.
type splitting struct {
	gate    *gate.Gate // of router
	router  *route.Router
	user    User          // as configured at the latest command
	began   lease.Instant // the user's first command; an older connection may have privileges that were revoked
	wrote   bool          // since the last read, or unknown
	since   lease.Instant // the session's own writes ended before this moment
	knowsID bool          // the client has read CONNECTION_ID(), and may KILL by that id
}

// replicaSettings is what a connection to a replica needs of a session.
type replicaSettings struct {
	of    settingsVersion
	key   route.Key
	texts []string
	scope scope
	bound bool // a setting makes reads depend on the connection
}

// settingsVersion changes whenever replicaSettings may.
type settingsVersion struct {
	seq          uint64
	db           string
	caps         uint32
	start, flags uint16

	user                     User // as configured
	clientAddress, encrypted bool
}

// replicaKey holds all that sessions must agree on to share a connection to a replica.
type replicaKey struct {
	user     string
	login    poolKey
	settings string
}

// textOf returns the SQL of a query or an execution, or nil.
func (s *session) textOf(x *exchange) (text []byte) {
	switch x.cmd.code() {
	case packet.ComQuery:
		text, _ = packet.QueryText(x.cmd.body(), s.caps)
	case packet.ComStmtExecute:
		text = x.stmt.text
	}
	return text
}

// split is exchange for a host group in which some user has ReadSplit.
func (s *session) split(ctx context.Context, x *exchange) error {
	sp, text := &s.splitting, s.textOf(x)
	splits := s.followSplit()
	sp.wrote = sp.wrote || !splits || x.info.Class >= sqltext.ClassBegin
	sp.knowsID = sp.knowsID || splits && mentionsOf(text).connectionID
	switch {
	case sp.router != nil && x.info.Class == sqltext.ClassWrite && mayChangeViews(text):
		defer sp.router.Views.Changing()()
	case splits && x.info.Class == sqltext.ClassRead:
		why, err := s.tryReplica(ctx, x, text)
		if why == route.None {
			return err
		}
		sp.router.OnPrimary(why)
		if err := s.awaitTruePrimary(ctx, x); err != nil {
			return s.refuse(x, err)
		}
	}
	if err := s.restoreLastRead(ctx, x, text); err != nil {
		return s.refuse(x, err)
	}
	return s.onPrimary(ctx, x)
}

// followSplit looks the user and the host group up, and reports whether the session's reads may leave the primary.
func (s *session) followSplit() bool {
	sp, directory := &s.splitting, s.srv.cfg.Directory
	group, _ := directory.LookupGroup(s.user.HostGroup)
	if group.Reads == nil {
		return false
	}
	if sp.gate != group.Gate || sp.user.Name != s.user.Name {
		sp.gate, sp.router, sp.began = group.Gate, s.srv.routerOf(group), lease.Now()
		sp.wrote = sp.wrote || !s.user.ReadSplit // the split began after the login
	}
	if !s.bound() {
		s.group = group
	}
	sp.user, _ = directory.LookupUser(s.user.Name)
	return sp.user.ReadSplit && sp.user.HostGroup == s.user.HostGroup
}

// awaitTruePrimary delays a read that would go to a primary which this proxy has not yet seen replaced. Other proxies may
// be writing to the successor. A statement with a ticket needs no such check, because it runs under a lease.
func (s *session) awaitTruePrimary(ctx context.Context, x *exchange) error {
	if s.bound() || x.info.NeedsTicket(s.autocommit()) {
		return nil
	}
	var since time.Time
	for s.splitting.router.Replaced((*route.List)(s.group.Reads)) {
		if since = cmp.Or(since, time.Now()); time.Since(since) > s.backendWait() {
			return errReplaced
		}
		if err := s.pause(ctx, retryMin); err != nil {
			return err
		}
		if !s.followSplit() {
			break
		}
	}
	return nil
}

var errReplaced = fmt.Errorf("%w at this proxy: another server has become the primary, and no keeper has said so", errNoPrimary)

// mayChangeViews reports whether a name may become a view or a MEMORY table.
// It also finds the words in strings, which only costs a few questions.
func mayChangeViews(text []byte) bool {
	for word := range bytes.FieldsFuncSeq(text[:min(len(text), 1024)], func(r rune) bool { return r > 0x7f || !sqltext.IsWordByte(byte(r)) }) {
		for _, sign := range [...]string{"VIEW", "RENAME", "MEMORY", "HEAP"} {
			if bytes.EqualFold(word, []byte(sign)) {
				return true
			}
		}
	}
	return false
}

// tryReplica serves a read on a replica, or says why the primary must. With route.None the command is over, and the error
// is that of exchange.
func (s *session) tryReplica(ctx context.Context, x *exchange, text []byte) (route.Reason, error) {
	if s.inTransaction() || !s.autocommit() {
		return route.Transaction, nil
	}
	by := route.Reader{User: s.user.Name, Database: s.state.db, NoBackslash: s.noBackslash()}
	read, plain := sqltext.PlainRead(text, x.info, by.NoBackslash)
	switch {
	case !plain || len(read.Tables) == 0 || !x.cmd.complete || x.stmt != nil && !s.plainExecution(x):
		return route.Statement, nil
	case s.boundToPrimary() || x.stmt != nil && !x.stmt.scope.equal(s.replicaSettings().scope):
		return route.Session, nil
	case s.splitting.router.Views.Unsafe(by, read.Tables):
		return route.View, nil
	}
	if sp := &s.splitting; sp.wrote {
		sp.wrote, sp.since = false, lease.Now()
	}
	return s.readOnReplica(ctx, x, read, by, route.Need{Staleness: s.splitting.user.MaxStaleness, Since: s.splitting.since})
}

func (sc scope) equal(o scope) bool { return sc.db == o.db && slices.Equal(sc.settings, o.settings) }

// plainExecution reports whether an execution is complete in itself, and opens no cursor.
func (s *session) plainExecution(x *exchange) bool {
	const cursorFlags = 0x07
	st, data := x.stmt, x.cmd.data
	if len(data) < 10 || data[5]&cursorFlags != 0 || st.cursor || st.long != nil || st.longLost {
		return false
	}
	layout, ok := packet.ParseExecute(data, st.params, s.caps)
	return st.params == 0 || ok && (layout.Bound || st.types != nil && layout.Count == st.params)
}

// boundToPrimary reports whether a plain read may depend on the session's own connection, or would change it. A read
// clears the warnings, and uses up a SET TRANSACTION.
func (s *session) boundToPrimary() bool {
	st := &s.state
	return !s.connected || s.bound() || s.ticket != nil || s.splitting.knowsID || len(s.unread) > 0 || len(st.once) > 0 || st.scopeUnknown || st.reportDue ||
		st.falseModes != 0 || st.left.present&sqltext.LeftWarnings != 0 || st.unmovable() != "" || s.replicaSettings().bound
}

// replicaSettings returns the session's settings. A plain read needs neither user variables nor the statements of PREPARE.
func (s *session) replicaSettings() *replicaSettings {
	st := &s.state
	version := settingsVersion{st.seq, st.db, s.caps, s.start.flags & backend.ModeFlags, s.status & backend.ModeFlags,
		s.splitting.user, s.group.ClientAddress, s.group.TLS != nil}
	if st.forReads != nil && st.forReads.of == version {
		return st.forReads
	}
	set := &replicaSettings{of: version, scope: st.scope(), bound: sqltext.SystemSchema(st.db)}
	if use, ok := st.records[useKey]; ok && !slices.Equal(use.scope.settings, set.scope.settings) {
		set.bound = true // a replica gets only the latest character set
	}
	var records []record
	for key, r := range st.records {
		if key[0] != '@' && key != insertIDKey && !strings.HasPrefix(key, "prepare ") {
			records, set.bound = append(records, r), set.bound || bindsReads(key, r.text)
		}
	}
	slices.SortFunc(records, record.compare)
	for _, r := range records {
		set.texts = append(set.texts, r.text)
	}
	collation := -1
	if s.changedTo != nil {
		collation = int(*s.changedTo)
	}
	set.key = unique.Make(replicaKey{s.user.Name, keyOf(gate.Primary{}, s.replicaLogin(s.srv.account(s.user))),
		fmt.Sprintf("%d %t %q %d %d %q", collation, st.wasReset, st.db, version.start, version.flags, set.texts)})
	st.forReads = set
	return set
}

// replicaLogin has no connection attributes, because other sessions use the connection too.
func (s *session) replicaLogin(user User) backend.Login {
	p := s.loginParams(user)
	p.Attrs = nil
	return p
}

// bindsReads reports whether a recorded SET makes reads depend on the session's own connection.
func bindsReads(key, text string) bool {
	switch key {
	case "sql_log_bin": // its writes may have reached no replica
		return true
	case "rand_seed1", "rand_seed2": // each RAND() changes the connection
		return true
	case "profiling", "optimizer_trace", "sql_auto_is_null", "session_track_transaction_info":
		value := strings.ToUpper(strings.Trim(text[strings.IndexByte(text, '=')+1:], "'"))
		return value != "0" && value != "OFF"
	}
	return false
}
