package clone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	prepareLimit = 12 * time.Hour  // without progress
	rejoinLimit  = 5 * time.Minute // outlasts a switch, or an election of the keepers
	retryPause   = 500 * time.Millisecond
	undoPause    = 5 * time.Second
)

// staged is a copy on its way into the data directory.
type staged struct {
	plan
	*Recipient
	dir        string
	position   string // of the copy's rows, as far as it is known so far
	donorState string
	options    []string // of the donor
	resume     func()   // ends the suspension of deleteFirst; nil without one
}

// step is the work of one phase.
type step struct {
	phase Phase
	do    func(context.Context) error
}

func (r *Recipient) walk(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		err := r.enter(ctx, s.phase)
		if err == nil {
			err = s.do(ctx)
		}
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rebuild clones MariaDB. The journal's entry that ends the clone is the commit point.
func (r *Recipient) rebuild(ctx context.Context, p plan) error {
	s := &staged{plan: p, Recipient: r, dir: p.places[0].work(dirNew)}
	defer func() {
		if s.resume != nil {
			s.resume()
		}
	}()
	if err := r.walk(ctx, step{PhaseConnect, s.fetch}, step{PhasePrepare, s.prepare}, step{PhaseStop, s.recheck}); err != nil {
		return err
	}
	return s.swapIn(ctx)
}

// swapIn restarts the server on the complete copy, or brings the old data back.
func (s *staged) swapIn(ctx context.Context) error {
	r, p := s.Recipient, s.plan
	deleted := r.deleted()
	resume, err := r.cfg.Host.Suspend(ctx, p.ID, true)
	if err != nil {
		return err
	}
	s.resume = nil // the swap decides when the suspension ends
	server := service{&r.cfg, p.places[0].Dir}
	if err := r.journal.write(func(rec *record) { rec.Swapping, rec.WasUp = true, server.up() }); err != nil {
		resume()
		return err
	}
	if err = server.stop(); err == nil {
		err = r.walk(ctx, step{PhaseSwap, func(context.Context) error { return p.places.swap() }}, step{PhaseStart, server.start}, step{PhaseFollow, s.follow})
	}
	if err == nil {
		faultpoint.Reach("clone/commit")
		err = r.journal.write(func(rec *record) {
			rec.Status.GTID = s.position
			if !deleted {
				rec.Status.OldDir = p.places[0].work(dirOld)
			}
			rec.end(nil)
			rec.Replaced, rec.Deleted = true, false
		})
	}
	if err != nil {
		return r.undo(err, dirNew, resume)
	}
	r.cfg.SetDeleted(false)
	if err := r.forgetOldData(); err != nil {
		return err
	}
	r.giveBack(resume)
	tidy := p.places.discard
	if deleted {
		tidy = p.places.discardRemains
	}
	if err := tidy(); err != nil {
		r.cfg.Logger.Warn("the clone's work directory cannot be tidied", "error", err)
	}
	return nil
}

func (s *staged) reachDonor(ctx context.Context) (*link, error) {
	if s.External {
		return s.cfg.dial(ctx, s.from.Address, s.from.Secret)
	}
	return s.cfg.reach(ctx, s.peer, s.ID)
}

// askDonor connects to the donor's agent, and checks its offer. The caller closes the link.
func (s *staged) askDonor(ctx context.Context) (_ *link, o offer, _ error) {
	l, err := s.reachDonor(ctx)
	if err != nil {
		return nil, o, fmt.Errorf("connect to the donor's agent at %s: %w", s.from.Address, err)
	}
	if err = l.expectJSON(kindOffer, &o); err == nil {
		err = o.fits(s.layout)
	}
	if err != nil {
		l.close()
		return nil, o, err
	}
	return l, o, nil
}

// fetch makes room for the donor's backup, and copies it into the work directory.
func (s *staged) fetch(ctx context.Context) error {
	l, o, err := s.askDonor(ctx)
	if err != nil {
		return err
	}
	defer l.close()
	tight, err := s.makeRoom(ctx, s.plan, o.Size)
	if err != nil {
		return err
	}
	if err := s.places.create(); err != nil {
		return err
	}
	if err := s.places.own(); err != nil { // a missing privilege shows now, not after hours
		return err
	}
	if tight == nil {
		return s.receive(ctx, l, o)
	}
	l.close() // the server's stop can outlast the donor's patience, and the permit to reach it
	if err := s.deleteFirst(ctx, tight); err != nil {
		return err
	}
	if _, err := s.cfg.Host.MayReplace(ctx, s.ID, s.peer.Address, s.External); err != nil {
		return err
	}
	again, o, err := s.askDonor(ctx)
	if err != nil {
		return err
	}
	defer again.close()
	return s.receive(ctx, again, o)
}

// receive takes the backup that the donor has offered.
func (s *staged) receive(ctx context.Context, l *link, o offer) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s.progress(0, o.Size)
	if err := s.enter(ctx, PhaseCopy); err != nil {
		return err
	}
	how := adoptsLinks
	if s.Urgent && o.Hurries {
		how = goUrgent
	}
	if err := l.send(kindGo, []byte(how)); err != nil {
		return err
	}
	in := &receiver{link: l, progress: func(n int64) {
		s.progress(n, o.Size)
		if err := s.keepReserve(s.places[0].Dir, n); err != nil {
			stop(err)
		}
	}}
	if err := mariabackup.Extract(ctx, in, s.dir); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	if !in.complete {
		return fmt.Errorf("%w: mbstream stopped before its end", errDamaged)
	}
	s.position, s.donorState, s.options = in.sum.Logged, in.sum.State, o.Options
	s.progress(in.sum.Bytes, in.sum.Bytes)
	return nil
}

// disableEvents gives events the status that replication gives them. Otherwise the primary's events would run here too.
const disableEvents = "UPDATE mysql.event SET status='SLAVESIDE_DISABLED', created=created WHERE status='ENABLED';\n"

// prepare makes the copy ready to start. Its SQL also proves that this host's server opens the files.
func (s *staged) prepare(ctx context.Context) error {
	ctx, cancel := progress.Watch(ctx, prepareLimit)
	defer cancel()
	at, err := mariabackup.ReadPosition(s.dir)
	if err != nil {
		return err
	}
	if err := s.advance(at.GTID); err != nil {
		return err
	}
	if err := s.places.clash(); err != nil {
		return err
	}
	sql, err := s.cfg.Accounts(s.External)
	if err != nil {
		return err
	}
	if err := mariabackup.Prepare(ctx, s.dir); err != nil {
		return err
	}
	if err := mariabackup.Configure(s.dir, s.options); err != nil {
		return err
	}
	if err := mariabackup.Bootstrap(ctx, s.dir, disableEvents+"FLUSH PRIVILEGES;\n"+sql); err != nil {
		return fmt.Errorf("rebuild the tables with a DATA DIRECTORY, and restore zero's accounts: %w", err)
	}
	tables, err := omittedtables.Find(s.dir)
	if err != nil {
		return err
	}
	s.journal.note(func(rec *record) { rec.Status.Lacks = tables.Lacking() })
	return s.places.spread()
}

// advance adds a position that the copy has certainly reached. No single source tells the whole position:
// mariadb-backup reports gtid_current_pos, which a replica advances only after a commit.
func (s *staged) advance(reached string) error {
	known, badKnown := gtid.Parse(s.position)
	more, badMore := gtid.Parse(reached)
	both := known.Union(more)
	if err := cmp.Or(badKnown, badMore, both.Err()); err != nil {
		return fmt.Errorf("the position of the copy: %w", err)
	}
	s.position = both.String()
	return nil
}

// recheck looks at the server again, because a copy can take hours.
func (s *staged) recheck(ctx context.Context) error {
	now, err := s.replaceable(ctx, s.Force)
	if err == nil && paths(now) != paths(s.layout) {
		return errors.New("the server's paths changed during the clone")
	}
	if err != nil {
		return err
	}
	return s.noteDelay(ctx)
}

func (s *staged) follow(ctx context.Context) error {
	if err := s.cfg.Server.SetReadOnly(ctx); err != nil {
		return err
	}
	// A replica commits its position together with the rows. That covers a donor that sends no position.
	state, err := s.cfg.Server.State(ctx)
	if err != nil {
		return err
	}
	if err := s.advance(state.GTIDSlavePos); err != nil {
		return err
	}
	if err := s.cfg.Server.ContinueAt(ctx, s.position, s.donorState); err != nil {
		return err
	}
	(*database.Server)(s.cfg.Server).Shared().IgnoreSource(false)
	if err := s.restoreDelay(ctx); err != nil {
		return err
	}
	return s.rejoin(ctx, service{&s.cfg, s.places[0].Dir}.up)
}

// rejoin makes the copy follow the primary. It retries while the server is up.
func (r *Recipient) rejoin(ctx context.Context, up func() bool) error {
	for end := time.Now().Add(rejoinLimit); ; {
		err := r.cfg.Host.Rejoin(ctx)
		hopeless := errors.Is(err, mysql.ErrErrant) || errors.Is(err, mysql.ErrPurged) || errors.Is(err, &api.Error{Code: api.TaskRefused}) || !up()
		if err == nil || hopeless || time.Now().After(end) || !wait.Sleep(ctx, retryPause) {
			return err
		}
	}
}

// undo brings the old data back, and returns the clone's error. The agent stays suspended until the files are in order,
// so undo retries for as long as the agent runs.
func (r *Recipient) undo(cause error, copyTo string, resume func()) error {
	was := r.journal.read()
	server := service{&r.cfg, was.Places[0].Dir}
	show := func(err error) {
		r.journal.note(func(rec *record) { rec.Status.Phase, rec.Status.Error = PhaseUndo, err.Error() })
		r.cfg.Logger.Warn("undoing the clone", "error", err)
		r.cfg.Changed()
	}
	show(cause)
	faultpoint.Reach("clone/undo")
	for {
		err := bringBack(server, was.Places, copyTo)
		if err == nil {
			outcome := also(cause, was.Places.discard())
			if was.WasUp && !server.up() {
				if err := server.start(context.Background()); err != nil {
					outcome = also(outcome, fmt.Errorf("the old data is back, but the server does not start: %w", err))
				}
			}
			if err = r.journal.write(func(rec *record) { rec.Status.Phase = was.Status.Phase; rec.end(outcome) }); err == nil {
				resume()
				return outcome
			}
		}
		show(also(cause, fmt.Errorf("the undo is retried: %w", err)))
		if !wait.Sleep(r.life, undoPause) {
			return cause
		}
	}
}

// bringBack puts the old files back.
func bringBack(server service, ps places, copyTo string) error {
	if !ps.moved() {
		if err := server.Server.Ping(context.Background()); err == nil || !server.up() {
			return nil
		}
		server.awaitEnd() // the server is probably still stopping
		return nil
	}
	if err := server.stop(); err != nil {
		return err
	}
	return ps.unswap(copyTo)
}

// also joins two errors in one line. Either may be nil.
func also(first, second error) error {
	switch {
	case second == nil:
		return first
	case first == nil || errors.Is(second, first):
		return second
	}
	return fmt.Errorf("%w; %w", first, second)
}
