package upstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	sampleEvery    = 200 * time.Millisecond // at a standby
	redialEvery    = time.Second
	formerEvery    = 5 * time.Second // at a main site, for the outside source that it has left
	answersWithin  = 2 * time.Second
	variablesEvery = time.Minute
	// catchUpWithin is how long a read-only outside source may lack transactions. It may be a replica that is being promoted.
	catchUpWithin = 30 * time.Second
)

// Scene is what the agent knows at one instant.
type Scene struct {
	Group   string
	Role    api.SiteRole
	Source  site.Source
	Primary bool        // the server is its group's primary, and no copy is replacing its data
	Members []string    // the server_ids of the group
	State   mysql.State // as last seen
}

func (s Scene) watches() bool {
	return s.Primary && len(s.Source.Addresses) > 0 && (s.Role.Role == api.SiteStandby || s.Role.Writes() && s.Source.Outside)
}

// Config is what a Watcher needs.
type Config struct {
	Database  *mysql.Server
	Dir       string                                   // the agent's
	Scene     func() Scene                             // does no I/O
	Changed   func()                                   // follows a change of Lost
	CheckDump func(context.Context, site.Source) error // says why the account could not dump the source
	Log       hclog.Logger
}

// reuse is the content of statefile.SourceLoss. The source has lost transactions of its own, and gives their GTIDs to new ones.
// No later comparison shows that.
type reuse struct {
	Why string `json:"why"`
}

// AssumeWorst implements statefile.Pessimist.
func (r *reuse) AssumeWorst(cause error) {
	r.Why = fmt.Sprintf("the source has lost transactions of this group, whose list is unreadable (%v)", cause)
}

// Watcher samples the source of a primary.
type Watcher struct {
	cfg    Config
	file   statefile.File
	filing sync.Mutex // held while file changes

	bookmarks bookmarks

	// These belong to Run.
	conn         *Conn
	digest       string
	role         api.SiteRole
	turn         int // of the address to try first
	due          time.Time
	variables    row
	variablesAt  time.Time
	lackingSince time.Time
	failing      bool

	mu        sync.Mutex // a leaf
	last      sample
	keepsS    int64
	lag       lag
	lacking   string // by the last sample
	reused    reuse
	untrusted error
}

// NewWatcher reads what an earlier process has found.
func NewWatcher(cfg Config) *Watcher {
	w := &Watcher{cfg: cfg, file: statefile.SourceLoss.In(cfg.Dir)}
	if _, err := w.file.Read(&w.reused); err != nil {
		cfg.Log.Warn("the source counts as having lost transactions", "error", err)
	}
	w.file.OnClear(&w.filing, func() { w.setReused("") })
	return w
}

// Seen returns api.SiteReport.Seen. It does no I/O, and w may be nil.
func (w *Watcher) Seen() *api.SourceSighting {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.last.asked.IsZero() {
		return nil
	}
	return &api.SourceSighting{
		AgeMS: time.Since(w.last.asked).Milliseconds(), Position: w.last.logged.Position().String(), ReadOnly: w.last.readOnly,
		LagMS: w.lag.ms(time.Now()), KeepsLogsS: w.keepsS,
	}
}

// Answers reports whether the source has just answered. It does no I/O, and w may be nil.
func (w *Watcher) Answers() bool {
	seen := w.Seen()
	return seen != nil && seen.AgeMS < answersWithin.Milliseconds()
}

// Untrusted returns an error that matches mysql.ErrTLS once the source has offered no TLS or a wrong certificate, until it passes
// again. Unless it verifies the name, MariaDB itself may go on with such a source. It does no I/O, and w may be nil.
func (w *Watcher) Untrusted() error {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.untrusted
}

// noteLogin takes the result of Dial. Silence changes nothing.
func (w *Watcher) noteLogin(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case errors.Is(err, driver.ErrNoTLS), errors.Is(err, errCertificate):
		w.untrusted = fmt.Errorf("%w: %w", mysql.ErrTLS, err)
	case err == nil, errNumber(err) != 0:
		w.untrusted = nil
	}
}

// Lost says, with the remedy, why the channel must stay stopped. It is empty if it may run. It does no I/O, and w may be nil.
func (w *Watcher) Lost() string {
	if w == nil {
		return ""
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	why := cmp.Or(w.reused.Why, w.lacking)
	if why == "" {
		return ""
	}
	return why + ", as after a restore or a failover with a loss there: take the source's data with `zeroctl site follow`, " +
		"or stop the source and keep this group's with `zeroctl site promote --source-lost`"
}

// Diverged reports whether Lost holds for good, because the source uses the lost GTIDs again.
func (w *Watcher) Diverged() bool { return w.reusedGTIDs() != "" }

func (w *Watcher) reusedGTIDs() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.reused.Why
}

func (w *Watcher) setReused(why string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reused.Why = why
}

// Run samples until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	defer w.hangUp()
	for wait.Tick(ctx, sampleEvery) {
		before := w.Lost()
		w.look(ctx, w.cfg.Scene())
		if w.Lost() != before {
			w.cfg.Changed()
		}
	}
}

func (w *Watcher) hangUp() {
	if w.conn != nil {
		w.conn.End()
	}
	w.conn, w.variablesAt = nil, time.Time{}
}

func (w *Watcher) look(ctx context.Context, scene Scene) {
	if scene.Role.Role == api.SiteMain && w.reusedGTIDs() != "" {
		w.store("")
	}
	anew := !scene.watches() || scene.Role != w.role
	if anew || scene.Source.Digest() != w.digest {
		w.hangUp()
		w.noteLogin(nil)
		w.digest, w.role, w.due, w.lackingSince = scene.Source.Digest(), scene.Role, time.Time{}, time.Time{}
	}
	w.mu.Lock()
	if anew {
		w.last, w.lag, w.lacking = sample{}, lag{}, ""
	}
	w.lag.reach(scene.State.Sets().Executed.Position())
	w.mu.Unlock()
	if !scene.watches() || time.Now().Before(w.due) {
		return
	}
	err := w.sample(ctx, scene)
	if err != nil {
		w.hangUp()
		w.turn++
		w.due = time.Now().Add(redialEvery)
		if !w.failing && ctx.Err() == nil {
			w.cfg.Log.Info("cannot read the source's position", "error", err)
		}
	}
	w.failing = err != nil
	if scene.Role.Writes() {
		w.due = time.Now().Add(formerEvery)
	}
}

// connect keeps a session and the source's variables.
func (w *Watcher) connect(ctx context.Context, source site.Source) (err error) {
	if w.conn == nil {
		first := w.turn % len(source.Addresses)
		source.Addresses = slices.Concat(source.Addresses[first:], source.Addresses[:first])
		w.conn, err = Dial(ctx, source)
		w.noteLogin(err)
		if err != nil {
			return err
		}
	}
	if time.Since(w.variablesAt) >= variablesEvery {
		w.variablesAt = time.Now()
		w.variables, err = w.conn.variables(ctx)
		if err == nil && source.Outside {
			err = w.conn.addRetention(ctx, w.variables)
		}
	}
	return err
}

func (w *Watcher) sample(ctx context.Context, scene Scene) error {
	if err := w.connect(ctx, scene.Source); err != nil {
		return err
	}
	s, err := w.conn.sample(ctx, flavorOf(w.variables))
	if err != nil {
		return err
	}
	if scene.Role.Role == api.SiteStandby && scene.State.Reachable {
		if err := w.judge(ctx, scene, s); err != nil {
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last, w.keepsS = s, keepsLogsS(w.variables)
	if w.lacking == "" && w.reused.Why == "" { // otherwise the positions belong to two histories
		w.lag.add(s.asked, s.logged.Position())
		w.lag.reach(scene.State.Sets().Executed.Position())
	}
	return nil
}

// judge finds out whether the source still has what the server had received before the sample.
func (w *Watcher) judge(ctx context.Context, scene Scene, s sample) (err error) {
	ours := scene.State.Sets().Executed
	if channel := scene.State.Channel; channel != nil {
		received, _ := gtid.ParseState(channel.GtidIOPos) // lacks returns the error
		ours = ours.Union(received)
	}
	lost := beyond(ours, s.has)
	if !lost.Empty() {
		if lost, s, err = w.conn.lacks(ctx, flavorOf(w.variables), ours); err != nil {
			return err
		}
	}
	if shared := common(ours, s.has); !shared.Empty() {
		lost = lost.Without(scene.State.Origin()) // an administrator's write here is no reason to stop receiving
		if lost.IsMariaDB() {                     // nor is DELETE_DOMAIN_ID there
			lost = lost.Drop(func(last gtid.ID) bool { return s.has.Position().Last(last.Domain).Seq == 0 })
		}
	}
	why := ""
	if lost.Empty() {
		w.lackingSince = time.Time{}
	} else {
		w.lackingSince = cmp.Or(w.lackingSince, s.asked)
		overdue := scene.Source.Outside && time.Since(w.lackingSince) >= catchUpWithin
		if s.readOnly && !overdue { // such as the other site, while it catches up in a planned move
			return nil
		}
		why = fmt.Sprintf("the source %s lacks transactions that this group has (%.300s)", w.conn.Address, lost)
	}
	if !s.readOnly && !lost.From(s.origin).Empty() && w.reusedGTIDs() == "" && w.cfg.Scene().watches() {
		w.store(why)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lacking = why
	return nil
}

// store keeps a reuse of GTIDs until the data is replaced. An empty reason ends it.
func (w *Watcher) store(why string) {
	w.filing.Lock()
	defer w.filing.Unlock()
	w.setReused(why)
	var err error
	if why == "" {
		err = w.file.Remove()
	} else {
		err = w.file.Write(reuse{why})
	}
	if err != nil {
		w.cfg.Log.Warn("the agent's next process may not know whether the source has lost transactions", "error", err)
	}
}
