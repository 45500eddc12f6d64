package clone

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// inspectPatience is how long a plan waits for the storage if its caller cannot show that wait.
	inspectPatience = 10 * time.Second
	archiveReport   = 10 * time.Second
	outagePause     = 2 * time.Second
	// maxReserve is the most that a restore leaves free for the serving server, in bytes. Small volumes keep a twentieth.
	maxReserve = 1 << 30
)

// setting is what a rewind needs to know about its host.
type setting struct {
	places   places
	accounts string // SQL for the restored data
	premises string // changes with the paths and the accounts
	warnings []string
	keyring  keyring
	version  string // of a MySQL server; empty on MariaDB
}

// survey checks that the server's data can be swapped.
func (w *Rewinder) survey(ctx context.Context, j rewind) (s setting, err error) {
	cfg := &w.clones.cfg
	if cfg.StartCommand == "" {
		return s, errors.New("the agent cannot start the server: set --clone-start-command")
	}
	has, err := cfg.Server.Contents(ctx)
	if err != nil {
		return s, err
	}
	if err := cfg.Server.CanStopEvents(ctx); err != nil { // the fence would refuse only after the restore
		return s, err
	}
	if s.keyring, err = findKeyring(ctx, cfg.Server, &has.Layout); err != nil {
		return s, err
	}
	if s.places, err = placesOf(has.Layout, cfg.StateDir); err != nil {
		return s, err
	}
	for i := range s.places {
		s.places[i].Work += "-rewind"
	}
	filters, err := cfg.Server.Filters(ctx)
	if err != nil {
		return s, err
	}
	for _, name := range []string{"binlog_do_db", "binlog_ignore_db"} {
		if filters[name] != "" {
			s.warnings = append(s.warnings, fmt.Sprintf("the server has %s=%s: the changes that it did not log are lost since the full backup, "+
				"even those before the target, and only the old data has them", name, filters[name]))
		}
	}
	if s.accounts, err = w.accounts(ctx, j); err != nil {
		return s, err
	}
	if has.Version.Flavor == mysql.MySQL {
		s.version = fmt.Sprintf("%d.%d", has.Version.Major, has.Version.Minor)
	} else {
		var local string
		local, err = cfg.Accounts(false)
		s.accounts += local
	}
	s.premises = fmt.Sprintf("%x", sha256.Sum256([]byte(paths(has.Layout)+s.accounts+string(s.keyring))))
	return s, err
}

// accounts returns the SQL that gives the new data this server's accounts.
func (w *Rewinder) accounts(ctx context.Context, j rewind) (_ string, err error) {
	if j.Copy == "" {
		return w.clones.cfg.Server.RewindAccounts(ctx, w.cfg.Users...)
	}
	var admins []string
	if w.cfg.Admins != nil {
		if admins, err = w.cfg.Admins(); err != nil {
			return "", err
		}
	}
	return mysql.CarryAccounts(ctx, w.clones.cfg.Server, w.cfg.Users, admins)
}

// reserve returns the bytes that the new data leaves free.
func (s setting) reserve() (int64, error) {
	disk, err := durable.VolumeOf(s.places[0].Dir)
	return min(disk.Total/20, maxReserve), err
}

// request translates an order for a restore on this host.
func (w *Rewinder) request(order api.RewindRestoreRequest, s setting) (r restore.Request, err error) {
	r.Keyring = s.keyring.waitingFile()
	if r.Target, err = targetOf(order.Target); err != nil {
		return r, api.Errorf(api.BadRequest, "the target of the in-place PITR: %v", err)
	}
	if r.Reserve, err = s.reserve(); err != nil {
		return r, err
	}
	if r.Archive, err = w.cfg.Binlogs.Archive(order.HostGroup); err != nil || order.KeyRef == "" {
		return r, err
	}
	identities, err := w.cfg.Identities(order.KeyRef)
	if err == nil {
		r.Archive.Keys, err = r.Archive.Keys.With(identities)
	}
	return r, err
}

func targetOf(t api.RewindTarget) (target restore.Target, err error) {
	if cmp.Or(t.ToTime, t.ToGTID, t.BeforeGTID) != t.ToTime+t.ToGTID+t.BeforeGTID {
		return target, errors.New("give only one of a time, a position and a transaction")
	}
	target.Backup = t.Backup
	switch {
	case t.ToTime != "":
		target.Time, err = time.Parse(time.RFC3339, t.ToTime)
	case t.ToGTID != "":
		err = target.SetGTID(t.ToGTID)
	case t.BeforeGTID != "":
		err = target.SetBefore(t.BeforeGTID)
	}
	if err == nil && target.Time.IsZero() && target.GTIDText()+target.BeforeText() == "" {
		err = errors.New("it names no point")
	}
	if err == nil && t.AsOf != "" {
		target.AsOf, err = time.Parse(time.RFC3339, t.AsOf)
	}
	return target, err
}

// Inspect proves that the archive reaches a target, and that this host can be rewound. It changes nothing.
func (w *Rewinder) Inspect(ctx context.Context, order api.RewindRestoreRequest) (api.RewindPreview, error) {
	if order.PlanID == "" {
		return w.preview(ctx, order, nil)
	}
	return w.plans.poll(ctx, order, w.preview)
}

// preview is the work of Inspect. tell is nil for a caller that waits in one request.
func (w *Rewinder) preview(ctx context.Context, order api.RewindRestoreRequest, tell func(restore.Progress)) (api.RewindPreview, error) {
	s, err := w.survey(ctx, rewind{})
	if err != nil {
		return api.RewindPreview{}, err
	}
	r, err := w.request(order, s)
	if err != nil {
		return api.RewindPreview{}, err
	}
	root, err := s.places[0].createRoot()
	if err != nil {
		return api.RewindPreview{}, err
	}
	dir := filepath.Join(root, "plan") // the next plan removes what a killed agent leaves here
	defer removeEmpty(dir, root)
	r.Progress = tell
	if tell == nil {
		r.Patience = inspectPatience
	} else if err := reachable(ctx, r.Archive); err != nil {
		return api.RewindPreview{}, err
	}
	report, size, err := r.Preview(ctx, dir)
	if err == nil && !w.cfg.Abandoned() {
		err = unrestorable(restore.ReachesSet(ctx, r.Archive, nil))
	}
	report.Warnings = append(s.warnings, report.Warnings...)
	preview := api.RewindPreview{Backup: report.Backup, Bytes: size, Position: report.Position, Transactions: report.Transactions, Warnings: report.Warnings}
	if !report.LastTime.IsZero() {
		preview.LastMS = report.LastTime.UnixMilli()
	}
	return preview, err
}

// reachable fails within seconds for a storage that is down, so that a plan waits out only throttling and later outages.
func reachable(ctx context.Context, a backup.Archive) error {
	return history.Retry(ctx, func() error {
		_, _, err := store.ListDir(ctx, a.Store, store.Name(a.Group))
		return err
	})
}

// restoreBeside builds the new data while the server serves. It also archives the old history so far, so that little is
// left for the time after the fence.
func (w *Rewinder) restoreBeside(ctx context.Context, j rewind, order api.RewindRestoreRequest) error {
	s, err := w.survey(ctx, j)
	if err != nil {
		return err
	}
	r, err := w.request(order, s)
	if err != nil {
		return err
	}
	if s.version != "" {
		j.Origin = newUUID()
	}
	if err := w.makePlaces(j, s); err != nil {
		return err
	}
	w.cfg.Logger.Info("restoring for an in-place PITR", "rewind", j.ID, "directory", s.places[0].work(dirNew))
	r.Progress = func(p restore.Progress) { w.progress(j, p) }
	restored, err := r.Restore(ctx, s.places[0].work(dirNew), -1, -1)
	if err != nil {
		return err
	}
	faultpoint.Reach("rewind/restore")
	w.progress(j, restore.Progress{Phase: "giving the data zero's present accounts"})
	notes, err := s.prepare(ctx, w.flavor(j))
	if err != nil {
		return err
	}
	w.progress(j, restore.Progress{Phase: "checking the archive of the present history"})
	archived, err := w.secureSoFar(ctx, r.Archive, restored.Position)
	if err != nil {
		return unrestorable(err)
	}
	restored.Warnings = slices.Concat(s.warnings, restored.Warnings, notes)
	for _, warning := range restored.Warnings {
		w.cfg.Logger.Warn("the restore for the in-place PITR has a warning", "rewind", j.ID, "warning", warning)
	}
	return w.write(func(j *rewind) {
		j.Stage, j.Position, j.Archived, j.Notes = stageRestored, restored.Position, archived, restored.Warnings
	})
}

// makePlaces creates the work directories, once the journal names them.
func (w *Rewinder) makePlaces(j rewind, s setting) error {
	if err := w.write(func(next *rewind) {
		next.Places, next.Premises, next.Origin, next.Keyring = s.places, s.premises, j.Origin, s.keyring
	}); err != nil {
		return err
	}
	if err := s.places.create(); err != nil {
		return err
	}
	return s.places.own() // a missing privilege shows now, not after hours
}

// unrestorable explains why the history that the rewind gives up could not be restored later. It returns nil for nil.
func unrestorable(err error) error {
	if errors.Is(err, restore.ErrNotReached) || errors.Is(err, restore.ErrNoBackup) {
		return fmt.Errorf("the present history would not stay restorable: %w: take a full backup, and repeat the in-place PITR", err)
	}
	if err != nil {
		return fmt.Errorf("check the archive of the present history: %w", err)
	}
	return nil
}

func (w *Rewinder) progress(j rewind, p restore.Progress) {
	r := j.report()
	r.Phase, r.Bytes, r.Total, r.LeftMS = p.Phase, p.Done, p.Total, p.Left.Milliseconds()
	if p.Waiting != "" {
		r.Phase += "; " + p.Waiting
	}
	w.cfg.Report(r, false)
}

// prepare makes restored data ready to start, and returns notes for the operator.
func (s setting) prepare(ctx context.Context, f rewindFlavor) ([]string, error) {
	ctx, cancel := progress.Watch(ctx, prepareLimit)
	defer cancel()
	if err := s.places.clash(); err != nil {
		return nil, err
	}
	notes, err := f.prepare(ctx, s)
	if err != nil {
		return nil, fmt.Errorf("restore zero's accounts: %w", err)
	}
	return notes, s.places.spread()
}

// secureSoFar proves that the server's present position can be restored, and returns that position.
func (w *Rewinder) secureSoFar(ctx context.Context, a backup.Archive, target string) (string, error) {
	if w.cfg.Abandoned() { // an earlier rewind has archived this server's history
		return "", nil
	}
	after, err := gtid.Parse(target)
	if err != nil {
		return "", err
	}
	for end := (time.Time{}); ; { // an outage must not waste the restore
		_, secured, err := w.cfg.Binlogs.SecureSet(ctx, after)
		if err == nil {
			err = restore.ReachesSet(ctx, a, &secured)
		}
		end = cmp.Or(end, time.Now().Add(restore.DefaultPatience))
		if !errors.Is(err, store.ErrUnavailable) || time.Now().After(end) || !wait.Sleep(ctx, outagePause) {
			return secured.String(), err
		}
	}
}

// archiveOld archives the fenced server's last transactions, reads them back, and stores the record of the rewind.
func (w *Rewinder) archiveOld(ctx context.Context, j rewind, order api.RewindOrder) error {
	faultpoint.Reach("rewind/archive")
	after, err1 := gtid.Parse(j.Archived)
	past, err2 := gtid.Parse(order.Past)
	a, err3 := w.cfg.Binlogs.Archive(j.Group)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	server, now := w.clones.cfg.Server, time.Now().UTC().Truncate(time.Second)
	mark, err := history.Describe(ctx, server, server.BinlogFiles())
	if err != nil {
		return err
	}
	ctx = progress.Observe(ctx, archiveReport, func() { // the keepers wait for as long as the phase changes
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.now.report() == j.report() {
			w.progress(j, restore.Progress{Phase: fmt.Sprint("archiving for ", time.Since(now).Round(time.Second))})
		}
	})
	mark.Time = now
	end := mark.Set().Union(past)
	err = history.Retry(ctx, func() error {
		switch from, to, err := w.cfg.Binlogs.SecureSet(ctx, after); {
		case err != nil:
			return err
		case !after.Covers(from) || !to.Covers(end):
			return fmt.Errorf("the server's files go from %q to %q, and the archive needs %q to %q", from, to, after, end)
		}
		return history.Rewind{Writer: j.Writer, Origin: j.Origin, To: j.Position, Abandoned: mark}.Put(ctx, a)
	})
	if err != nil {
		return fmt.Errorf("archive the old history: %w", err)
	}
	return w.write(func(j *rewind) { j.Stage, j.Archived, j.Fenced = stageArchived, end.String(), now })
}
