package mysql

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"
	"unique"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/internal/snapshot"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/lease"
)

// This file decides whether a command may leave the primary. split_read.go runs it on a replica.

// splitting is a session's state of the read split.
type splitting struct {
	gate    *gate.Gate // the gate for which router was looked up
	router  *route.Router
	user    User          // as configured at the latest command
	began   lease.Instant // the user's first command; an older connection may have privileges that were revoked
	wrote   bool          // the session may have written since its last read on a replica
	since   lease.Instant // the session's own writes ended before this moment
	reads   int           // that have tried a replica, up to firstReads
	knowsID bool          // the client has read CONNECTION_ID(), and may KILL by that id

	settings *replicaSettings // as last computed
	lastRead lastRead

	locker      route.Locker
	transaction snapshot.Transaction
}

// losePrimary ends what depends on the session's connection to the primary, which has ended or was reset.
func (sp *splitting) losePrimary() {
	sp.locker.Lose()
	if sp.transaction.Phase != snapshot.None { // before that, the first read may still move the session
		sp.transaction.End()
	}
}

// close ends what a panic may have left.
func (sp *splitting) close() {
	sp.locker.Release()
	sp.transaction.End()
}

// replicaSettings are a session's settings, with the key under which it shares connections to replicas.
type replicaSettings struct {
	state.Settings
	of  settingsVersion
	key route.Key

	uncommitted bool // they give the level READ UNCOMMITTED
}

// settingsVersion changes whenever replicaSettings may.
type settingsVersion struct {
	state state.SettingsVersion
	caps  uint32

	user                     User // as configured
	clientAddress, encrypted bool
}

// replicaKey holds all that sessions must agree on to share a connection to a replica.
type replicaKey struct {
	user      string
	login     poolKey
	collation int // of COM_CHANGE_USER, or -1
	settings  string
	clear     bool // see admitClear
}

// split routes a command of a host group in which some user has ReadSplit. A plain read tries a replica. All other commands, and
// the reads that no replica can serve, go to the primary.
func (s *session) split(ctx context.Context, x *exchange) error {
	sp, text := &s.splitting, x.Text()
	splits := s.followSplit()
	sp.wrote = sp.wrote || !splits || x.Info.Class >= sqltext.ClassBegin
	sp.knowsID = sp.knowsID || splits && mentionsOf(text, x, &s.state).connectionID
	why := route.Transaction
	if splits && sp.user.SplitTransactions || sp.transaction.Phase != snapshot.None {
		t := s.newSplitCommand(x)
		defer s.settleSplit(t)
		why = t.step.Route(ctx)
		if t.over {
			return t.err
		}
	}
	switch {
	case sp.router != nil && x.Info.Class == sqltext.ClassWrite && mayChangeViews(text):
		defer sp.router.Views.Changing()()
	case splits && x.Info.Class == sqltext.ClassRead:
		if !s.state.InTransaction() && s.state.Autocommit() && !s.recovery.DeadlockDue() {
			var err error
			if why, err = s.tryReplica(ctx, x, text); why == route.None {
				return err
			}
		}
		sp.router.OnPrimary(why)
		if err := s.awaitCurrentPrimary(ctx, x); err != nil {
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
	if !s.state.Bound() {
		s.group = group
	}
	sp.user, _ = s.srv.entryOf(&s.user)
	return sp.user.ReadSplit && s.user.pass.Certain() && sp.user.HostGroup == s.user.HostGroup
}

// awaitCurrentPrimary delays a read that would go to a primary which this proxy has not yet seen replaced. Other proxies may
// be writing to the successor. A statement with a ticket needs no such check, because it runs under a lease.
func (s *session) awaitCurrentPrimary(ctx context.Context, x *exchange) error {
	if s.state.Bound() || x.Info.NeedsTicket(s.state.Autocommit()) {
		return nil
	}
	var since time.Time
	for s.splitting.router.Replaced((*route.List)(s.group.Reads)) {
		if since = cmp.Or(since, time.Now()); time.Since(since) > s.backendWait() {
			return errReplaced
		}
		if err := s.ctl.pause(ctx, s.group.Gate, retryMin); err != nil {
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
	by := s.routeReader()
	read, plain := s.state.Mode().PlainRead(text, x.Info)
	switch {
	case !plain || len(read.Tables) == 0 || !x.Cmd.Complete || x.Stmt != nil && !x.Stmt.SelfContained(x.Cmd):
		return route.Statement, nil
	case s.ctl.ticket != nil || s.splitting.knowsID || s.state.ReadsNeedPrimary() || s.replicaSettings().NeedPrimary,
		x.Stmt != nil && !x.Stmt.Scope.Equal(s.replicaSettings().Scope):
		return route.Session, nil
	case s.replicaSettings().uncommitted:
		return route.Isolation, nil
	case s.splitting.router.Views.Unsafe(by, read.Tables):
		return route.View, nil
	}
	if sp := &s.splitting; sp.wrote {
		sp.wrote, sp.since = false, lease.Now()
	}
	return s.readOnReplica(ctx, x, read, by, route.Need{Staleness: s.splitting.user.MaxStaleness, Since: s.splitting.since, OwnIsolation: s.replicaSettings().OwnIsolation})
}

func (s *session) routeReader() route.Reader {
	return route.Reader{User: s.user.Name, Database: s.state.Database(), NoBackslash: s.state.Mode().NoBackslashEscapes}
}

// replicaSettings returns the session's settings, which it computes again only after a change.
func (s *session) replicaSettings() *replicaSettings {
	sp := &s.splitting
	version := settingsVersion{s.state.SettingsVersion(), s.client.Caps, sp.user, s.group.ClientAddress, s.group.TLS != nil}
	if sp.settings != nil && sp.settings.of == version {
		return sp.settings
	}
	set := &replicaSettings{Settings: s.state.Settings(), of: version}
	collation := -1
	if s.client.ChangedTo != nil {
		collation = int(*s.client.ChangedTo)
	}
	set.key = unique.Make(replicaKey{s.user.Name, keyOf(gate.Primary{}, s.replicaLogin(s.srv.account(s.user))), collation, set.Key, s.mustProveClear()})
	sp.settings = set
	return set
}

// replicaLogin has no connection attributes, because other sessions use the connection too.
func (s *session) replicaLogin(user User) backend.Login {
	p := s.loginParams(user)
	p.Attrs = nil
	return p
}
