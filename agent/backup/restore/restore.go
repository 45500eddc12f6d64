package restore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/dump"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/internal/scratch"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// Request describes a restore or a drill.
type Request struct {
	Archive backup.Archive
	Target  Target
	Options []string     // for the private server
	Phase   func(string) // is told each phase as it begins; may be nil

	// Progress is called at the start of each phase, and then once a second, never concurrently. It may be nil, and must not block.
	Progress func(Progress)
	Patience time.Duration // how long to wait for a storage that fails or throttles; 0: DefaultPatience
	Reserve  int64         // bytes that must stay free on the directory's disk

	// Live makes Drill compare the restored rows with these checksums. It needs the end of the archive as the target.
	Live *Checksums

	// Keyring is a file of MySQL's component_keyring_file. Restore creates it if need be, and adds the master keys of encrypted data.
	Keyring string

	// Wanted are tables and databases. If the result provably lacks one, dump.ErrMissing comes before the backup is fetched.
	Wanted []dump.Name
	// CheckFlavor may refuse the backup's flavour before anything is fetched. It may be nil.
	CheckFlavor func(ctx context.Context, mySQL bool) error
	// NewTimeline makes Restore put a new server_id into a MariaDB result's OptionFile, if the archive is exclusive.
	NewTimeline bool
	// ReadOnly writes nothing to the storage, so nothing keeps the backup from expiring meanwhile.
	ReadOnly bool

	base       full.Manifest // set by run
	serverID   string        // as an option; see drawServerID
	result     string        // the directory, if the data stays there
	supervisor *supervisor
	flavor     flavor                                 // of the backup; set by plan
	visit      func(context.Context, *sql.Conn) error // see Inspect
}

// Report describes a proved result.
type Report struct {
	Backup       string      `json:"backup"`
	From         string      `json:"from"`     // the backup's position
	Position     string      `json:"position"` // as the private server confirmed it
	Transactions int64       `json:"transactions"`
	LastTime     time.Time   `json:"lastTime,omitzero"` // of the replayed transactions
	Point        time.Time   `json:"point,omitzero"`    // the data is the group's at this time; only for the end of the archive
	Proof        string      `json:"proof"`
	Warnings     []string    `json:"warnings"`
	Tables       []Table     `json:"tables,omitempty"` // only after a drill
	Seconds      float64     `json:"seconds"`
	Compared     *Comparison `json:"compared,omitempty"` // only after a drill with Request.Live
	// Settings are those that the result's server needs and that are not the defaults, each as name=value. OptionFile has all.
	Settings []string `json:"settings,omitempty"`

	directories map[string]string // see Misplaced
	flavor      flavor
}

// Restore fills an empty or missing directory, and gives the files to uid and gid. An unproved result never reaches the directory.
func (r Request) Restore(ctx context.Context, dir string, uid, gid int) (Report, error) {
	r.result = dir
	return r.run(ctx, dir, false, func(s *stage) error {
		if err := r.saveKeyring(uid, gid); err != nil {
			return err
		}
		if err := r.writeServerID(s); err != nil {
			return err
		}
		r.Phase("writing the directory to disk")
		return s.publish(uid, gid)
	})
}

// Drill restores into a new directory below parent, checks every table, and removes that directory.
// With ErrRows, the report names the backup.
func (r Request) Drill(ctx context.Context, parent string) (Report, error) {
	return r.inScratch(ctx, parent, "drill", true)
}

// Inspect restores into a new directory below parent, gives visit a connection to the proved result, and removes that directory.
func (r Request) Inspect(ctx context.Context, parent string, visit func(context.Context, *sql.Conn) error) (Report, error) {
	r.visit = visit
	return r.inScratch(ctx, parent, "table", false)
}

func (r Request) inScratch(ctx context.Context, parent, kind string, check bool) (Report, error) {
	dir, err := scratch.New(parent, kind, r.say)
	if err != nil {
		return Report{}, fmt.Errorf("%w: %w", ErrDirectory, err)
	}
	report, err := r.run(ctx, dir.Path(), check, func(*stage) error { return nil })
	return report, errors.Join(err, dir.Close())
}

// say is Phase before the supervisor runs.
func (r Request) say(phase string) {
	if r.Phase != nil {
		r.Phase(phase)
	}
}

func (r *Request) run(ctx context.Context, dir string, check bool, finish func(*stage) error) (report Report, err error) {
	began := time.Now()
	s, err := newStage(dir)
	if err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	ctx = r.supervise(ctx, s)
	defer func() { err = r.supervisor.finish(err) }()
	p, err := r.plan(ctx)
	if err != nil {
		return report, err
	}
	if !r.ReadOnly {
		r.supervisor.hold.Narrow(ctx, p.base.ID)
	}
	settings, err := r.settingsOf(p.base)
	if err != nil {
		return report, err
	}
	r.base = p.base
	if r.CheckFlavor != nil {
		if err := r.CheckFlavor(ctx, p.base.MySQL()); err != nil {
			return report, err
		}
	}
	if err := r.drawServerID(ctx, settings); err != nil {
		return report, err
	}
	if doubt := p.doubt(); doubt != "" {
		r.Phase("warning: " + doubt)
	}
	unheld := r.supervisor.unheld()
	if unheld != "" {
		r.Phase("warning: " + unheld)
	}
	r.Phase(fmt.Sprintf("fetching the transactions after %q", p.base.GTID))
	r.supervisor.follow(s.path(relayLog), p.line.Size(p.base.Set(), p.target.Time))
	w, proof, err := p.collect(ctx, s.path(relayLog))
	if err != nil {
		return report, err
	}
	if err := r.findWanted(ctx, p.base, w.Position, s.path(relayLog)); err != nil {
		return report, err
	}
	if err := r.unpack(ctx, p.base, s); err != nil {
		return report, err
	}
	r.Phase("preparing the backup")
	if err := r.flavor.prepare(ctx, s, settings); err != nil {
		return report, err
	}
	r.Phase(fmt.Sprintf("applying %d transactions up to %q", w.Transactions, w.Position))
	course := p.replayRange(w, s.path(relayLog))
	if course.pauses, err = newLiveCheck(ctx, r.Live, course); err != nil {
		return report, err
	}
	var compared *Comparison
	var tables []Table
	var prepared []map[string]string
	err = r.flavor.serve(ctx, s, settings.zone(s), r.sizedOptions(s), func(ctx context.Context, db session) (err error) {
		db.meter = &r.supervisor.meter
		if err := settings.findPlugins(ctx, db); err != nil {
			return err
		}
		if err := course.pauses.at(ctx, db, 0); err != nil {
			return err
		}
		if err := r.flavor.replay(ctx, db, course); err != nil {
			return err
		}
		if prepared, err = db.query(ctx, "XA RECOVER"); err == nil && check {
			r.Phase("checking every table")
			tables, err = db.checkTables(ctx)
		}
		if err == nil && course.pauses != nil {
			compared, err = course.pauses.result(tables)
		}
		if err == nil && r.visit != nil {
			r.Phase("reading the restored data")
			err = r.visit(ctx, db.conn)
		}
		return err
	})
	if err == nil {
		err = finish(s)
	} else if errors.Is(err, ErrRows) {
		report.Backup = p.base.ID
	}
	if err != nil {
		return report, err
	}
	report = p.report(w, proof, settings)
	report.Compared = compared
	report.Tables, report.Seconds, report.flavor = tables, time.Since(began).Seconds(), r.flavor
	if unheld != "" {
		report.Warnings = append(report.Warnings, unheld)
	}
	if r.serverID != "" {
		report.Settings = append(report.Settings, r.serverID)
	}
	if len(prepared) > 0 {
		report.Warnings = append(report.Warnings,
			fmt.Sprintf("the result has prepared XA transactions (%d), which hold their locks: see XA RECOVER, and commit or roll them back", len(prepared)))
	}
	return report, nil
}

func (p plan) report(w history.Progress, proof string, settings *settings) Report {
	return Report{
		Point: p.point(w), Backup: p.base.ID, From: p.base.GTID, Position: w.Position.String(), Transactions: w.Transactions, LastTime: w.Time,
		Proof: proof, Warnings: append(p.warnings(w), settings.warnings...), Settings: settings.needs(), directories: settings.Directories,
	}
}

func (r *Request) plan(ctx context.Context) (plan, error) {
	r.Phase("reading the manifests")
	if !r.ReadOnly {
		if err := r.supervisor.holdAll(ctx); err != nil {
			return plan{}, err
		}
	}
	c, err := r.catalog(ctx)
	if err != nil {
		return plan{}, err
	}
	target, err := r.Target.Resolve(ctx, c)
	if err != nil {
		return plan{}, err
	}
	p, err := newPlan(c, target)
	if err != nil {
		return p, errors.Join(err, errors.Join(c.Damage...))
	}
	if p, err = p.preferSound(ctx); err != nil {
		return p, err
	}
	if err := p.keys(); err != nil {
		return p, err
	}
	if r.flavor, err = flavorOf(ctx, p.base); err != nil {
		return p, err
	}
	return p, r.unsealKeyring(p.base)
}

func (r Request) unpack(ctx context.Context, base full.Manifest, s *stage) error {
	r.Phase("fetching backup " + base.ID)
	if err := r.supervisor.needs(base.Size); err != nil {
		return err
	}
	err := base.Read(ctx, r.Archive, func(stream io.Reader) error {
		return r.flavor.extract(ctx, io.TeeReader(stream, &counter{meter: &r.supervisor.meter, total: base.Size}), s.path(dataDir))
	})
	if errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrDenied) || ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	} else if err != nil { // mbstream may notice damage before the checksum does
		return fmt.Errorf("%w (if backup %s is damaged, choose an older backup with --from)", err, base.ID)
	}
	return nil
}

// point returns the time up to which a restore to the end of the archive has the group's data. Other targets have none.
func (p plan) point(w history.Progress) time.Time {
	if p.target.byGTID() || !p.target.Time.IsZero() {
		return time.Time{}
	}
	if last := latest(p.catalog, w); !last.IsZero() {
		return last
	}
	return p.base.Started
}
