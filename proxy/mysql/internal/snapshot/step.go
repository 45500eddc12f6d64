package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Session sends what a Step has decided.
type Session interface {
	// Servers returns the keepers' latest list.
	Servers() *route.List
	Settings() *state.Settings
	// Order describes the session's connection to a replica.
	Order(context.Context, route.Choice) route.Order
	// OnReplica relays the client's read on the Transaction's connection, or says why the primary must.
	OnReplica(context.Context, sqltext.Read) route.Reason
	// OnPrimary runs a statement of the proxy's in the client's transaction, and sets its Err. It reports false once Stopped.
	OnPrimary(_ context.Context, _ *state.Statement, answer io.Writer) bool
	// Primary returns the connection of the client's transaction, or nil if that is lost. The session notices if it is closed.
	Primary() *backend.Conn
	// Fail answers the command with an error. With fatal the session ends.
	Fail(_ *packet.Error, fatal bool)
	// Stopped reports whether the client has its answer, or the primary's connection is lost.
	Stopped() bool
}

// Step decides where one command of a session runs.
type Step struct {
	Session Session
	Tx      *Transaction
	Router  *route.Router
	State   *state.State
	Command *state.Statement
	Reader  route.Reader
	KnowsID bool // the client may KILL by the primary's connection id

	role  sqltext.Role
	wasIn bool // a transaction was open before the command
}

// Route serves the command on the replica, or prepares the primary for it. It says why a read goes there.
func (t *Step) Route(ctx context.Context) route.Reason {
	st, tx, x := t.State, t.Tx, t.Command
	t.wasIn = st.InTransaction()
	if tx.Phase == None && (t.wasIn || x.Info.Class != sqltext.ClassBegin && (st.Autocommit() || !state.ExpectsReadOnly(st))) {
		return route.Transaction
	}
	why := route.Statement
	read, plain := st.Mode().PlainRead(t.Command.Text(), x.Info)
	steadyReadOfTables := plain && !read.Varies && len(read.Tables) > 0
	switch {
	case !steadyReadOfTables || !x.Cmd.Complete || x.Stmt != nil && !x.Stmt.SelfContained(x.Cmd):
		t.role = t.roleOfCommand()
	case tx.Phase == Avoided:
		return cmp.Or(t.Router.Openings.Judge(tx.Opening), route.Untried)
	default:
		why = t.read(ctx, read)
		if tx.Phase == Avoided {
			return why
		}
	}
	switch {
	case t.Session.Stopped(), t.role == sqltext.RoleNoTables:
	case tx.Phase < Avoided:
		tx.End()
	case t.role == sqltext.RoleUnlocks && tx.Phase == Split:
		tx.Unlocked()
		t.TryReturn(ctx)
	case t.role == sqltext.RoleSnapshot:
		if (why == route.Statement || why == route.View || why == route.Session) && tx.Level != ReadCommitted {
			t.Router.Openings.NoteMixed(tx.Opening)
		}
		t.mustReturn(ctx, why)
	}
	if why == route.Failed && !t.wasIn && st.InTransaction() && !t.Session.Stopped() {
		t.undoAnchor(ctx)
	}
	return why
}

func (t *Step) roleOfCommand() sqltext.Role {
	switch x := t.Command; {
	case x.Info == sqltext.InfoSession: // such as COM_STMT_PREPARE
		return sqltext.RoleNoTables
	case t.Command.Text() == nil || !x.Cmd.Complete:
		return sqltext.RoleSnapshot
	}
	return t.State.Mode().RoleOf(t.Command.Text(), t.Command.Info)
}

// Settle follows the command, wherever it ran.
func (t *Step) Settle() {
	st, tx := t.State, t.Tx
	succeeded := t.Command.Results > 0 && t.Command.Err == nil
	ended := !st.InTransaction() || succeeded && (t.role == sqltext.RoleEnds || t.role == sqltext.RoleBegins)
	replicaUnused := tx.Phase != Split && tx.Conn != nil
	if ended || replicaUnused {
		if succeeded && tx.Phase >= Avoided && tx.Level != ReadCommitted {
			t.Router.Openings.NotePlain(tx.Opening)
		}
		tx.End()
	}
	// A transaction that directly follows another may inherit its isolation level, which no variable shows.
	if succeeded && t.role == sqltext.RoleBegins && !t.wasIn && state.InReadOnlyTransaction(st) {
		tx.Phase = Begun
	}
}

// read serves a plain read on the replica, or says why it has not.
func (t *Step) read(ctx context.Context, read sqltext.Read) route.Reason {
	tx := t.Tx
	why := route.None
	switch {
	case t.Command.Stmt != nil && !t.Command.Stmt.Scope.Equal(t.Session.Settings().Scope):
		return route.Session
	case tx.Phase != Split:
		why = t.begin(ctx, read)
	default:
		why = t.prepareNext(ctx, read)
	}
	if why != route.None {
		return why
	}
	return t.Session.OnReplica(ctx, read)
}

// begin takes the primary's snapshot, and then the replica's. It connects first, so that little time lies between the two.
func (t *Step) begin(ctx context.Context, read sqltext.Read) route.Reason {
	tx, router := t.Tx, t.Router
	next := state.NextIsolation(t.State)
	tx.Level, tx.Opening = LevelIn([]byte(next)), route.OpeningOf(t.Reader.User, t.Command.Text())
	verdict := router.Openings.Judge(tx.Opening)
	switch {
	case t.KnowsID || state.SnapshotNeedsPrimary(t.State) || t.Session.Settings().NeedPrimary:
		return route.Session
	case next != "" && tx.Level == "":
		return route.Isolation
	case verdict == route.Mixed:
		tx.Phase = Avoided
		return route.Mixed
	}
	choice, why := router.Pick(t.Session.Servers())
	if why != route.None {
		return why
	}
	c, why := router.Conns.Take(t.Session.Order(ctx, choice), func() (route.Choice, route.Reason) {
		why := choice.Refresh(t.Session.Servers(), 0)
		return choice, why
	})
	if why != route.None {
		return why
	}
	tx.Use(router, choice, c)
	before := choice
	if verdict == route.Untried {
		if why := before.Refresh(t.Session.Servers(), c.Opened); why != route.None {
			return why
		}
	}
	if why := t.anchor(ctx, read); why != route.None {
		return why
	}
	switch why := choice.Refresh(t.Session.Servers(), c.Opened); {
	case why != route.None:
		return why
	case c.Opened < choice.DefaultsSince():
		return route.Doubt
	case tx.Begin(t.State.Autocommit()) != nil:
		return route.Lost
	case verdict == route.Untried && tx.Level == RepeatableRead && !before.Quiet(): // the two snapshots may differ
		tx.Leave()
		tx.Phase = Avoided
		return route.Untried
	}
	return route.None
}

// prepareNext does what a further read needs.
func (t *Step) prepareNext(ctx context.Context, read sqltext.Read) route.Reason {
	tx := t.Tx
	leaves := func() bool { return t.TryReturn(ctx) || t.Session.Stopped() }
	switch {
	case tx.Conn == nil:
		return route.Lost
	case tx.Autocommit != t.State.Autocommit(), t.KnowsID && leaves():
		return route.Session
	case !tx.Choice.Listed(t.Session.Servers()) && leaves():
		return route.NoReplica
	}
	locked := tx.Locks(read.Tables)
	if !locked || t.State.Has(sqltext.LeftWarnings) { // a read clears the warnings
		if why := t.anchor(ctx, read); why != route.None {
			return why
		}
	}
	if locked && tx.Level == RepeatableRead || tx.Stranded != "" && !tx.Choice.Listed(t.Session.Servers()) {
		return route.None
	}
	// READ COMMITTED needs the latest rows. A snapshot needs none, but its lock on another table would block the applier at an
	// ALTER TABLE that is still on its way. A switch waits for the transaction's end anyway.
	why := tx.Choice.Refresh(t.Session.Servers(), tx.Conn.Opened)
	if why == route.None || why == route.NoLease && tx.Level == RepeatableRead || !leaves() {
		return route.None
	}
	return why
}

// anchor checks a read's tables, and locks them on the primary. It waits there for LOCK TABLES and DDL, as the read would.
func (t *Step) anchor(ctx context.Context, read sqltext.Read) route.Reason {
	tx, views, by := t.Tx, &t.Router.Views, t.Reader
	first := tx.Phase != Split
	if tx.Conn.Snapshot == 0 && !views.Known(by, read.Tables) {
		if why := tx.Choice.Refresh(t.Session.Servers(), tx.Conn.Opened); why != route.None {
			return why
		}
	}
	tables, steady, err := views.Steady(tx.Conn, by, read.Tables)
	switch {
	case err != nil:
		tx.Conn.Busy = true
		tx.Leave()
		return route.Lost
	case !steady || first && tables.Base == "":
		return route.View
	case !first:
		tables.Base = ""
	}
	var answer bytes.Buffer
	y := t.ownQuery(Anchor(tables, tx.Level, tx.Conn.MariaDB), sqltext.InfoRead)
	if !t.Session.OnPrimary(ctx, y, &answer) || y.Err != nil {
		views.Forget(by, read.Tables)
		return route.Failed
	}
	if tx.Level = LevelIn(answer.Bytes()); tx.Level == "" {
		return route.Isolation
	}
	if !state.InReadOnlyTransaction(t.State) {
		return route.Transaction
	}
	return route.None
}

// Vouch asks once for each snapshot, so a transaction can finish while a switch holds the group.
func (t *Step) Vouch() route.Reason {
	if t.Tx.Vouched {
		return route.None
	}
	why := t.Tx.Choice.Vouch(t.Session.Servers())
	t.Tx.Vouched = why == route.None && t.Tx.Level == RepeatableRead
	return why
}

// Stands reports whether the client gets a replica's error. The primary answers instead if that costs no move, or if the
// SQLSTATE blames neither the text nor the rows. begun says that the client has a part of the answer.
func (t *Step) Stands(e *packet.Error, begun bool) bool {
	return (begun || !t.Tx.Unseen()) && len(e.State) > 2 && slices.Contains([]string{"21", "22", "23", "42"}, e.State[:2])
}
