package rehearsal

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
)

// Database is what the rehearsal asks of the server. No method changes the server.
type Database interface {
	TryAgent(ctx context.Context) (mysql.Access, error)
	TryBackup(ctx context.Context, user string, password func() (string, error)) (mysql.Access, error)
	TrySource(ctx context.Context, source mysql.Source) (mysql.Access, error)
	Readiness(ctx context.Context, variables []string) (mysql.Readiness, error)
	LogsAfter(ctx context.Context) (mysql.GTIDPos, error)
}

// Accounts is [mysql.Accounts].
type Accounts interface {
	Strict() bool
	TryDonor(ctx context.Context, donor mysql.Source) (mysql.Access, error)
	UnevenUsers(ctx context.Context) ([]string, error)
	Replaced(ctx context.Context) (bool, error)
}

// Scene is what the agent knows at the moment. It decides which checks apply.
type Scene struct {
	State   mysql.State
	PID     int           // of the server; 0: unknown
	Grant   api.Grant     // zero outside a host group
	Retired bool          // the server is dead, unsupported or being replaced by a clone
	BacksUp bool          // flags or a policy give the agent a backup repository
	Routes  []drill.Check // to the keepers
}

// flavor is the server's. The group knows it also while the server refuses the agent's login.
func (s Scene) flavor() mysql.Flavor {
	return cmp.Or(s.State.Flavor, mysql.Flavor(s.Grant.Flavor), mysql.MariaDB)
}

// Host is what the agent's program adds. A zero field leaves its checks out.
type Host struct {
	Secrets        map[string]func() (string, error) // by flag; all that only a failover or a clone reads
	BackupUser     string                            // of mariadb-backup, if it has an account of its own
	BackupPassword func() (string, error)
	Clone          func(context.Context) ([]api.Finding, error) // checks this host as a recipient or donor
	// These reach another agent over a new connection, as failsafe and a clone would.
	Peer, Donor func(context.Context, api.Peer) error
	// EndLockout is the shell command that restores zero's accounts on this host without a login.
	EndLockout string
}

// Config is what a Rehearsal needs.
type Config struct {
	Address    string   // of the server
	Dir        string   // the agent's data directory
	ServerConf string   // optional
	Database   Database // optional
	Accounts   Accounts // optional
	Every      time.Duration
	Scene      func() Scene
	Switching  func() bool
}

// Rehearsal runs the checks and keeps their results.
type Rehearsal struct {
	Host Host // set it before Run

	cfg      Config
	schedule *drill.Schedule

	mu        sync.Mutex       // a leaf
	hosts     map[login]string // patterns of the accounts
	dirs      []string         // of the server, when it last answered
	series    string
	domain    uint32
	logsAfter string
	logFormat string
	expireS   int64 // of the binary logs
	firstID   string
	started   int64     // of the process that had firstID
	uneven    []string  // users whose accounts differ
	compared  time.Time // when uneven was read
}

// New returns a Rehearsal that has tried nothing.
func New(cfg Config) *Rehearsal {
	r := &Rehearsal{cfg: cfg, hosts: map[login]string{}}
	r.schedule = drill.New(cfg.Every, r.checks, cfg.Switching)
	return r
}

// Run rehearses until ctx ends.
func (r *Rehearsal) Run(ctx context.Context) { r.schedule.Run(ctx) }

// Rest is [drill.Schedule.Rest].
func (r *Rehearsal) Rest(on bool) { r.schedule.Rest(on) }

// checks lists what applies now. A restart of the server discards what was found on it.
func (r *Rehearsal) checks() []drill.Check {
	now := r.cfg.Scene()
	list := append(now.Routes, drill.Check{Name: "the agent's files", Try: r.tryDisks})
	list = append(list, drill.OwnUnit()...)
	if r.cfg.Database == nil || now.Retired {
		return list
	}
	add := func(name string, try func(context.Context) ([]api.Finding, error)) {
		list = append(list, drill.Check{Name: name, Input: strconv.FormatInt(now.State.Started, 10), Try: try})
	}
	add("the agent's account", r.tryAgent) // a lost privilege can make the server seem unreachable
	if !now.State.Reachable {
		return list
	}
	add("the server's settings and directories", func(ctx context.Context) ([]api.Finding, error) { return r.tryServer(ctx, now) })
	list = append(list, serverUnit(now.PID)...)
	if r.Host.BackupUser != "" {
		add(map[mysql.Flavor]string{mysql.MariaDB: "the account of mariadb-backup", mysql.MySQL: "the backup account"}[now.flavor()], r.tryBackup)
	}
	if r.Host.Clone != nil {
		add("what a clone needs", r.Host.Clone)
	} else if now.BacksUp && now.flavor() == mysql.MySQL { // a clone's check names the same tables
		add("the tables' engines", func(context.Context) ([]api.Finding, error) { return uncopyableTables(now.State.DataDir) })
	}
	return append(list, r.trials(now.Grant)...)
}

// trials lists the checks on the group's other hosts.
func (r *Rehearsal) trials(grant api.Grant) (list []drill.Check) {
	add := func(of, address, input string, try func(context.Context) ([]api.Finding, error)) {
		if address != r.cfg.Address && !slices.Contains(grant.Avoid, address) {
			list = append(list, drill.Trial(of, address, input, try))
		}
	}
	for _, m := range grant.Members {
		add(api.TrialSource, m.Address, m.ServerID, func(ctx context.Context) ([]api.Finding, error) { return r.trySource(ctx, m) })
	}
	for _, p := range grant.Peers {
		if r.Host.Peer != nil {
			add(api.TrialPeer, p.Address, p.Listen, func(ctx context.Context) ([]api.Finding, error) { return nil, r.Host.Peer(ctx, p) })
		}
	}
	for _, p := range grant.Donors {
		if r.Host.Donor != nil {
			add(api.TrialDonor, p.Address, p.Listen, func(ctx context.Context) ([]api.Finding, error) { return r.tryDonor(ctx, p) })
		}
	}
	return list
}

// Report returns the results for a heartbeat. It waits for no check.
func (r *Rehearsal) Report() *api.Rehearsal {
	report := r.schedule.Report()
	report.Suspended = r.cfg.Scene().Retired
	r.mu.Lock()
	defer r.mu.Unlock()
	report.Series, report.Domain, report.LogsAfter = r.series, r.domain, r.logsAfter
	report.FirstID, report.LogsExpireS, report.LogFormat = r.firstID, r.expireS, r.logFormat
	report.UnevenUsers, report.StrictAccounts = r.uneven, r.strict()
	return report
}
