package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/journal"
	"github.com/zerokeeper/zero/cli/internal/localnet"
	"github.com/zerokeeper/zero/cli/internal/typos"
)

// App describes one daemon.
type App struct {
	Name    string // of the program and of its settings file
	Short   string // one line
	Long    string
	Example string

	// Flags is the daemon's table. Main adds --http and its protection, --log-level, --log-json, --pprof,
	// --shutdown-timeout and --config.
	Flags []settings.Flag
	// HTTP is the default of --http; empty is no port.
	HTTP string
	// ShutdownTimeout is the default of --shutdown-timeout; 0 is 30 s.
	ShutdownTimeout time.Duration

	// ListenHTTP, if not nil, supplies the HTTP port. open binds the address.
	ListenHTTP func(address string, open func() (net.Listener, error)) (net.Listener, error)

	// Validate, if not nil, checks the loaded settings. An error exits with ExitUsage before any port opens.
	Validate func() error
	// Run is the daemon. It returns nil after ctx has ended and everything that
	// it started has stopped. An error before that ends the program.
	Run func(ctx context.Context, env *Env) error

	// Commands are further subcommands, such as "init". They share the daemon's flags, environment and settings file.
	// An error from them exits with ExitFailed.
	Commands []*cobra.Command
}

// Env holds the services that Main provides to App.Run.
type Env struct {
	Log      hclog.Logger
	HTTP     *http.ServeMux // of the HTTP port
	HTTPAddr string         // listen address; empty without an HTTP port
	Registry *prometheus.Registry

	health   *health
	ready    func(bool)
	access   *guard
	networks localnet.Networks
	values   *settings.Set

	stops    chan string
	handOver func(pid int)

	recent    *recentLog
	debugging sync.Mutex // held during debugFetch
}

// Given reports whether a flag, a variable or the settings file gives a setting its value.
func (e *Env) Given(name string) bool {
	return e.values != nil && slices.ContainsFunc(e.values.Settings(), func(s settings.Setting) bool { return s.Name == name && s.Source != settings.FromDefault })
}

// Ready sets the state of /readyz, at any time. The first true also notifies the service manager.
func (e *Env) Ready(ready bool) { e.ready(ready) }

// Stop shuts the daemon down as a first signal does. It does nothing during a shutdown.
func (e *Env) Stop(why string) {
	select {
	case e.stops <- why:
	default:
	}
}

// HandOver leaves the HTTP port and the service manager to another process. A pid above 0 becomes the service's main process.
func (e *Env) HandOver(pid int) { e.handOver(pid) }

// AddCheck adds a health check. A check of the same name is replaced.
func (e *Env) AddCheck(c Check) { e.health.add(c) }

// RestrictProfiles keeps /debug/pprof/ from other hosts while closed reports true, unless the port has reader tokens.
func (e *Env) RestrictProfiles(closed func() bool) {
	if e.access != nil {
		e.access.closed.Store(&closed)
	}
}

// process holds a daemon's inputs and outputs, which tests replace.
type process struct {
	args    []string
	out     io.Writer
	err     io.Writer
	getenv  func(string) (string, bool)
	signals <-chan os.Signal
}

// Main runs a daemon with the arguments of the process and returns its exit
// code.
func Main(app App) int {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, sigVerbose, sigQuiet, syscall.SIGHUP)
	defer signal.Stop(signals)
	return execute(app, process{args: os.Args[1:], out: os.Stdout, err: os.Stderr, getenv: os.LookupEnv, signals: signals})
}

// execute is Main with an explicit process.
func execute(app App, p process) int {
	f := &frame{app: app, process: p, logLevel: "info", httpAddr: app.HTTP, shutdown: app.ShutdownTimeout}
	if f.shutdown == 0 {
		f.shutdown = 30 * time.Second
	}
	root, err := f.command()
	if err != nil {
		fmt.Fprintf(p.err, "%s: %v\n", app.Name, err)
		return ExitFailed
	}
	root.SetArgs(p.args)
	err = root.Execute()
	if err == nil {
		return f.code
	}
	if !f.entered {
		// Cobra's own refusals (unknown command, wrong arguments) have no type.
		err = usageError{err}
	}
	fmt.Fprintf(journal.Adapt(app.Name, p.err), "%s: %v\n", app.Name, err)
	f.slowRestart(err)
	code := exitCode(err)
	if code == ExitUsage {
		fmt.Fprintf(p.err, "%s --help shows the flags; %s settings show, where each value comes from.\n", app.Name, app.Name)
	}
	return code
}

// frame is one run of a daemon.
type frame struct {
	app      App
	process  process
	settings *settings.Set
	entered  bool // the command line was accepted
	code     int
	warnings []string // about settings and flags
	former   []string // the settings that keep a former default

	httpAddr string
	access   httpAccess
	logLevel string
	logJSON  bool
	pprof    bool
	shutdown time.Duration
	level    hclog.Level

	networksText []string
	networks     localnet.Networks
}

// table returns the daemon's flags and the shared flags.
func (f *frame) table() []settings.Flag {
	port := settings.Flag{Name: "http", Value: &f.httpAddr, Arg: "host:port", Usage: "address for health checks and metrics; empty: off"}
	return append(slices.Concat(f.app.Flags, []settings.Flag{port}, f.access.flags()),
		settings.Flag{Name: "local-networks", Value: &f.networksText, Arg: "network,...", Usage: "a control, MySQL, relay or HTTP port without a host, such as :6033, answers only on loopback and at this host's addresses in these networks (default: at all)"},
		settings.Flag{Name: "log-level", Value: &f.logLevel, Arg: "level", Usage: "trace, debug, info, warn or error; changes at run time with SIGUSR1, SIGUSR2 or PUT /loglevel?level="},
		settings.Flag{Name: "log-json", Value: &f.logJSON, Usage: "log one JSON object per line"},
		settings.Flag{Name: "pprof", Value: &f.pprof, Usage: "serve Go profiles at /debug/pprof/ of the HTTP port"},
		settings.Flag{Name: "shutdown-timeout", Value: &f.shutdown, Arg: "duration", Usage: "timeout of a graceful shutdown; the process then exits anyway"},
	)
}

// command is the daemon's command tree.
func (f *frame) command() (*cobra.Command, error) {
	root := &cobra.Command{
		Use: f.app.Name, Short: f.app.Short, Long: f.app.Long, Example: f.app.Example,
		Version: ThisBuild().String(), Args: cobra.NoArgs, SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return f.enter(cmd) },
		RunE: func(cmd *cobra.Command, _ []string) error {
			code, err := f.serve(cmd.Context())
			f.code = code
			return explainBind(err)
		},
	}
	root.SetOut(f.process.out)
	root.SetErr(f.process.err)
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	set, err := settings.New(f.app.Name, f.table(), root.PersistentFlags())
	if err != nil {
		return nil, err
	}
	f.settings = set
	root.AddCommand(f.versionCommand(), f.settingsCommand())
	root.AddCommand(f.app.Commands...)
	settings.ExtendCommands(root)
	return root, nil
}

// unread marks commands that work without settings, even with a bad file.
const unread = "zero/unread"

// tolerant marks the commands of DespiteBadSettings.
const tolerant = "zero/tolerant"

// DespiteBadSettings lets a command run with the readable lines of an invalid settings file, after a warning. It is for commands that
// a service manager runs beside a daemon, which still has the settings of its start.
func DespiteBadSettings(cmd *cobra.Command) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[tolerant] = "true"
	return cmd
}

// cobraOwn are the commands that cobra adds.
var cobraOwn = []string{"help", "completion", cobra.ShellCompRequestCmd, cobra.ShellCompNoDescRequestCmd}

// enter loads the settings that a command needs.
func (f *frame) enter(cmd *cobra.Command) error {
	for c := cmd; c != nil; c = c.Parent() {
		if c.Annotations[unread] != "" || slices.Contains(cobraOwn, c.Name()) {
			f.entered = true
			return nil
		}
	}
	err := f.load(cmd)
	if err != nil && cmd.Annotations[tolerant] != "" {
		fmt.Fprintf(f.process.err, "%s: warning: %s goes on, but the daemon would not start: %v\n", f.app.Name, cmd.Name(), err)
		f.settings.ApplyReadable()
		err = nil
	}
	f.entered = err == nil
	return err
}

// load reads the settings and checks them.
func (f *frame) load(cmd *cobra.Command) error {
	if err := f.settings.Load(f.process.getenv); err != nil {
		return usageError{err}
	}
	var err error
	if f.former, err = f.settings.KeepFormer(); err != nil {
		return err
	}
	level, err := parseLevel(f.logLevel)
	if err != nil {
		return usageError{fmt.Errorf("--log-level: %w", err)}
	}
	if f.shutdown <= 0 {
		return usageError{errors.New("--shutdown-timeout must be above 0")}
	}
	if err := f.access.validate(); err != nil {
		return usageError{err}
	}
	if f.networks, err = localnet.Parse(f.networksText); err != nil {
		return usageError{fmt.Errorf("--local-networks: %w", err)}
	}
	f.level = level
	f.warnings = slices.Concat(f.settings.Warnings(), typos.Repeated(cmd.Flags(), f.process.args))
	if cmd.HasParent() { // the daemon itself logs them
		typos.WarnOfSpaces(func(path string) {
			fmt.Fprintf(f.process.err, "%s: warning: %s: %s\n", f.app.Name, path, typos.TrailingSpace)
		})
		for _, warning := range f.warnings {
			fmt.Fprintf(f.process.err, "%s: warning: %s\n", f.app.Name, warning)
		}
	}
	if !cmd.HasParent() && f.app.Validate != nil {
		// Validate reads some secrets before the daemon has a log.
		typos.WarnOfSpaces(func(path string) { f.warnings = append(f.warnings, path+": "+typos.TrailingSpace) })
		if err := f.app.Validate(); err != nil {
			return usageError{err}
		}
	}
	return nil
}

// newRegistry registers the metrics that all daemons share.
func newRegistry() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	build := ThisBuild()
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "zero_build_info", Help: "Always 1; the labels describe the build.",
		ConstLabels: prometheus.Labels{"version": build.Version, "commit": build.Commit, "go": build.Go},
	})
	info.Set(1)
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), info)
	return registry
}
