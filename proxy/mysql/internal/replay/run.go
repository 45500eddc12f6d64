package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// CodeDeadlock is ER_LOCK_DEADLOCK.
	CodeDeadlock = 1213

	// historyPatience is how long an open primary's history may be unknown. An order and a grant can disagree until the next heartbeat.
	historyPatience = 3 * time.Second
)

var pauses = wait.Backoff{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond}

// These errors only cost an attempt.
var (
	errDeadlock  = errors.New("a deadlock")
	errNoHistory = errors.New("the primary's history is not known yet")
)

// Host is the session for which a Run works. A *Refusal from it ends the run, and any other error only an attempt.
type Host interface {
	// Connect takes a ticket, and returns a new connection to the primary with the session's current state.
	Connect(ctx context.Context) (*backend.Conn, error)
	// Valid returns why the ticket has ended, or nil.
	Valid() error
	// Signs interprets the session's condition and an error, which may be nil.
	Signs(err error) Signs
	// Disconnect closes the connection and releases the ticket.
	Disconnect()
	// Pause waits for d, or until the gate changes.
	Pause(ctx context.Context, d time.Duration) *Refusal
	// Wait runs work until the ticket ends or the session is killed.
	Wait(ctx context.Context, work func(context.Context) error) error
	// Aside runs work on another connection, which has none of the session's settings.
	Aside(ctx context.Context, server gate.Primary, work func(*backend.Conn) error) error
	// Kill ends a thread of the server of c.
	Kill(ctx context.Context, c *backend.Conn, thread uint32) error
	// Send runs a command, updates the state, and returns the answered statement. The answer goes only to tap.
	// A failure of the connection goes into step.Losses.
	Send(b *backend.Conn, step *Step, tap *Tap, forced Forced) (*state.Statement, error)
}

// Pending is the client's command at the time of a loss.
type Pending struct {
	*state.Statement
	Sent        bool // the server may have got it
	Began       bool // the client may have a part of its answer
	Uncommitted bool // a marker has proven that it did not commit, and never will
	LastTry     bool
	Losses      resend.Record
}

// Run is the recovery of one transaction, over all its attempts.
type Run struct {
	Host      Host
	Journal   *Journal
	Loss      *Loss
	State     *state.State
	Confirmed *confirmed.Position
	Pending   *Pending      // nil between two commands
	Timeout   time.Duration // for the whole run

	conn       *backend.Conn
	unanswered *state.Statement // nil if no statement may have run unseen
	blank      bool             // no statement has touched data
	finished   bool             // only the COMMIT of reads is left, so no step needs to run
	doubted    time.Time        // since when the primary's history is unknown
	judged     bool             // the catalog shows that nothing has lasted
	ids        idTries
	forcing    forcing
	times      []string // of the steps in the current attempt
}

// Recover returns nil if the session can go on, with another try of any pending command. cause is the connection's failure.
// After a refusal the host has no connection, and the state is as before.
func (r *Run) Recover(ctx context.Context, cause error) *Refusal {
	r.Loss.blame(cause, r.Host.Signs(cause))
	why := r.objection()
	if why == nil && r.Pending != nil && r.Journal.OnlyRollsBack(r.State, r.Pending.Info) {
		return nil
	}
	if why = cmp.Or(why, r.Journal.Refusal()); why == nil {
		why = r.replay(ctx)
	}
	r.Journal.shared.count(why)
	if why != nil && r.Pending != nil && r.Journal.needless(r.State, r.Pending.Info, r.remains(why)) && r.judged {
		return nil
	}
	return why
}

// remains describes the transaction after a refusal. An answer is compared only after the judgement, perhaps that of an earlier Run.
func (r *Run) remains(why *Refusal) remains {
	j := r.Journal
	rolledBack := why != nil && j.Started && (why.Reason == Changed || why == errLate && r.judged)
	onlyRead := r.judged && r.unanswered == nil && !slices.ContainsFunc(j.Steps, func(s Step) bool { return !s.onlyReads })
	return remains{rolledBack: rolledBack, onlyRead: rolledBack && onlyRead}
}

func (r *Run) inspector() state.Inspector { return r.State.Inspector(r.conn, r.Loss.round.gate) }

// objection returns why the session or its command cannot go on, whatever the transaction was.
func (r *Run) objection() *Refusal {
	switch x := r.Pending; {
	case r.Loss.Final != nil, x == nil:
		return r.Loss.Final
	case x.Losses.Refusal() != nil:
		return notResent(x.Losses.Refusal())
	case x.LastTry:
		return errTooManyLosses
	case !x.Sent:
	case !x.Cmd.Complete:
		return errCutInPacket
	case r.mayHaveCommitted(x):
		return ErrCommit
	}
	return nil
}

// mayHaveCommitted reports whether a command that was sent may have committed a write.
func (r *Run) mayHaveCommitted(x *Pending) bool {
	autocommitted := !x.InTx && r.State.Autocommit() && x.Info.Class >= sqltext.ClassDML
	if autocommitted && (!x.Uncommitted || x.Began) {
		return true
	}
	return !x.Uncommitted && x.Info.Ends(0) && !x.Info.NeverCommits && !r.Journal.commitsOnlyReads(x.Statement)
}

func (r *Run) replay(ctx context.Context) *Refusal {
	j, known := r.Journal, *r.State
	if x := r.Pending; x != nil && x.Sent && (!x.Uncommitted || !x.InTx) { // a COMMIT that has not committed leaves nothing
		r.unanswered, r.finished = x.Statement, j.commitsOnlyReads(x.Statement) && known.Unmovable() == ""
	}
	r.blank = j.blank() && r.unanswered == nil
	r.ids = idTries{unforced: map[*Step]bool{}, counter: map[stepOn]uint64{}}
	r.forcing = forcing{peers: r.Loss.peers, lost: r.Loss.unlocked}
	if why := j.Judge(r.unanswered, known.Database(), nil); why != nil {
		return why
	}
	if reason := known.Prepared.UnmovableWith(j.executes); reason != "" {
		return Refuse(Session, reason)
	}
	if !r.blank && !j.History.Known() {
		return ErrHistory
	}
	if why := r.persist(ctx); why != nil {
		*r.State = known
		if why == errLate && r.conn != nil {
			return r.abandon(ctx)
		}
		return why
	}
	for i, at := range r.times {
		j.Steps[i].time = at // for the next replay
	}
	r.State.Prepared = known.Prepared
	for i := range j.Steps {
		if st := j.Steps[i].Stmt; st != nil && !known.Prepared.Has(st) {
			r.conn.Forget(st.ID)
		}
	}
	return nil
}

// abandon ends the thread of an attempt that has run out of time. While it waits for one lock, it would keep its others.
func (r *Run) abandon(ctx context.Context) *Refusal {
	const patience = 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := r.Host.Aside(ctx, r.conn.Primary, func(c *backend.Conn) error { return r.Loss.Evict(ctx, r.Host, c, patience) }); err != nil {
		return Refuse(errLate.Reason, fmt.Sprintf("%v, and its thread may still hold locks: %v", errLate, err))
	}
	return errLate
}

// persist makes attempts until one succeeds or is refused.
func (r *Run) persist(ctx context.Context) *Refusal {
	ctx, cancel := context.WithTimeoutCause(ctx, r.Timeout, errLate)
	defer cancel()
	for pause := pauses.Min; ; {
		err := r.attempt(ctx)
		if err == nil {
			return nil
		}
		r.Host.Disconnect() // the server rolls back
		if why, _ := errors.AsType[*Refusal](err); why != nil || r.Loss.Final != nil {
			return cmp.Or(why, r.Loss.Final)
		}
		if errors.Is(err, errIDRestart) {
			continue
		}
		if why := r.Host.Pause(ctx, pause/2+rand.N(pause)); why != nil { // at random, so that a deadlock does not repeat
			return Refuse(why.Reason, fmt.Sprintf("%v; the last attempt: %v", why, err))
		}
		pause = pauses.After(pause)
	}
}

// attempt takes the session back to the start of its transaction, and runs all steps on a new connection.
func (r *Run) attempt(ctx context.Context) (err error) {
	j := r.Journal
	r.forcing.used, r.times = false, nil
	if j.Started && !r.finished {
		j.Start.Revert(r.State)
		// With a statement in the set, the new connection learns what it needs to prepare statements in their scopes.
		r.State.Prepared.Add(&prepared.Stmt{Text: []byte{}})
	}
	if reason := r.State.Unmovable(); reason != "" {
		return Refuse(Session, "the session cannot move: "+reason)
	}
	if r.conn, err = r.Host.Connect(ctx); err != nil {
		return err
	}
	if now := r.Confirmed.History(r.conn.Primary); r.blank {
		j.History = now
	} else if now != j.History {
		if r.doubted = cmp.Or(r.doubted, time.Now()); !now.Known() && time.Since(r.doubted) < historyPatience {
			return errNoHistory
		}
		return ErrHistory
	}
	if err := r.Host.Wait(ctx, r.examine); err != nil || r.finished {
		return err
	}
	err = r.steps(ctx)
	if err == nil && !r.blank && !r.Confirmed.Prove(ctx, j.History, r.conn.Primary) {
		err = cmp.Or[error](r.Host.Valid(), ErrHistory) // without a ticket, the next primary decides
	}
	if err == nil {
		err = r.forcing.check() // Prove has waited for that heartbeat
	}
	if err != nil { // this connection may hold locks too
		signs := r.Host.Signs(err)
		r.Loss.describe(r.conn, signs)
		r.Loss.blame(err, signs)
	}
	return err
}

// examine asks the primary what has become of the lost connection, and whether anything may have lasted.
func (r *Run) examine(ctx context.Context) (err error) {
	l, server := r.Loss, r.conn.Primary
	if l.Server.Same(server) {
		err = r.Host.Aside(ctx, server, func(c *backend.Conn) error { return l.Evict(ctx, r.Host, c, r.Timeout) })
	}
	if l.Final != nil {
		return l.Final
	}
	if err != nil || r.blank {
		return err
	}
	catalog, err := l.round.Catalog(ctx, server, l.at, func() (read *Catalog, err error) {
		err = r.Host.Aside(ctx, server, func(c *backend.Conn) (err error) {
			read, err = ReadCatalog(c)
			return err
		})
		return read, err
	})
	if err != nil {
		return err
	}
	if why := r.Journal.Judge(r.unanswered, r.State.Database(), catalog); why != nil {
		return why
	}
	r.judged = true
	return nil
}

// steps runs the journal, until ctx ends.
func (r *Run) steps(ctx context.Context) (err error) {
	nc := r.conn.Net
	stop := context.AfterFunc(ctx, func() { _ = nc.Close() })
	for i := 0; i < len(r.Journal.Steps) && err == nil; i++ {
		err = r.step(ctx, i)
	}
	if !stop() {
		return context.Cause(ctx)
	}
	return err
}

// step runs one command, and compares its answer.
func (r *Run) step(ctx context.Context, i int) error {
	step := &r.Journal.Steps[i]
	forced, plan, err := r.formerValues(ctx, step)
	if err != nil {
		return err
	}
	var tap Tap
	tap.Begin(step.data[0], step.Info.Returning, nil)
	ran, err := r.Host.Send(r.conn, step, &tap, forced)
	switch {
	case step.Losses.Refusal() != nil:
		return notResent(step.Losses.Refusal())
	case err != nil:
		return err
	case ran.Err != nil && ran.Err.Code == CodeDeadlock:
		return errDeadlock
	}
	r.times = append(r.times, ran.Time)
	if err := r.forcing.check(); err != nil {
		return err
	}
	if err := r.checkID(ctx, step, plan, tap.Answer()); err != nil {
		return err
	}
	differs := !step.Implied && !tap.Answer().Same(step.Answer)
	if differs || !r.State.InTransaction() { // the next step would commit by itself
		return Refuse(Changed, fmt.Sprintf("%v, at statement %d of %d", ErrChanged, i+1, len(r.Journal.Steps)))
	}
	return nil
}
