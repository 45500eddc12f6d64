package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/typos"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// Discover inspects a primary and its replicas. It changes nothing.
type Discover func(ctx context.Context, r DiscoverRequest) (*Topology, error)

// DiscoverRequest names the primary and the login.
type DiscoverRequest struct {
	Primary  string // host:port
	User     string
	Password conf.Secret
	TLS      api.ReplicationTLS // of the logins; zero: TLS if a server offers it
}

// Topology is a replication setup.
type Topology struct {
	Flavor   string    `json:"flavor,omitempty"` // api.FlavorMySQL, or empty for MariaDB
	Primary  Server    `json:"primary"`
	Replicas []Server  `json:"replicas"`
	Findings []Finding `json:"findings"`
}

// Server is a database server of a setup.
type Server struct {
	Address   string `json:"address"` // host:port, as the proxies would reach it
	Version   string `json:"version"`
	ReadOnly  bool   `json:"readOnly"`
	Reachable bool   `json:"reachable"`        // from here
	DelayS    int64  `json:"delayS,omitempty"` // MASTER_DELAY of a replica

	ReplicationTLS *api.ReplicationTLS `json:"replicationTls,omitempty"` // of a replica; nil: clear text
}

// Finding is a requirement of zero that a server does not meet.
type Finding struct {
	Server  string `json:"server"`
	Rule    string `json:"rule"`
	Problem bool   `json:"problem"` // a switch would fail or be unsafe; false for advice
	Input   string `json:"input"`   // what was found
	Detail  string `json:"detail,omitempty"`
}

type importFlags struct {
	primary, user, passwordRef string
	probeUser, probeRef        string // the proxies' probe account
	group, cluster             string
	tls                        api.ReplicationTLS
}

// Command is "zeroctl group import".
func Command(a *app.App, discover Discover) *cobra.Command {
	f := importFlags{user: "root", probeUser: "zero_probe", group: "main", cluster: "main"}
	cmd := &cobra.Command{
		Use: "import --primary HOST:PORT", Short: "Print the configuration for an existing replication setup", Args: cobra.NoArgs,
		Long: `Logs in to the primary, finds its replicas and prints a configuration for them on
stdout. Problems of the setup go to stderr and cause exit code 5. The command changes
nothing and contacts no keeper. "zeroagent init --print-sql --import-host HOST" prints a
suitable account. If the replicas use TLS, comments give the matching settings for
their agents. For MySQL the configuration names the flavor and turns auto_clone on.`,
		Example: `  zeroctl group import --primary 10.0.0.21:3306 --user zero_import --password-ref '${file:/etc/zero/import.password}' \
          --probe-password-ref '${file:/etc/zero/probe.password}' > zero.yaml
  zeroctl config validate zero.yaml`,
		RunE: func(cmd *cobra.Command, _ []string) error { return runImport(cmd.Context(), a, discover, f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.primary, "primary", "", "address of the primary")
	flags.StringVar(&f.user, "user", f.user, "account to log in with, on the replicas too")
	flags.StringVar(&f.passwordRef, "password-ref", "", "password of --user: ${file:/path} or ${env:NAME} (default: no password)")
	flags.StringVar(&f.probeUser, "probe-user", f.probeUser, "probe account to put in the configuration (zeroagent init prints it)")
	flags.StringVar(&f.probeRef, "probe-password-ref", "", "password of --probe-user on the proxies' hosts: ${file:/path} or ${env:NAME} (default: --password-ref)")
	flags.StringVar(&f.group, "group", f.group, "host group name to print")
	flags.StringVar(&f.cluster, "cluster", f.cluster, "cluster name to print")
	command.TLSFlags(flags, &f.tls)
	command.Require(cmd, "primary")
	return cmd
}

func runImport(ctx context.Context, a *app.App, discover Discover, f importFlags) error {
	primary, err := conf.ParseDatasource(f.primary)
	if err != nil {
		return exit.BadInputf("--primary: %w", err)
	}
	if (f.tls.Cert == "") != (f.tls.Key == "") {
		return exit.Usagef("--tls-cert and --tls-key: give both or neither")
	}
	f.tls.Enabled = f.tls != api.ReplicationTLS{}
	request := DiscoverRequest{Primary: primary.Address, User: f.user, TLS: f.tls}
	f.probeRef = cmp.Or(f.probeRef, f.passwordRef)
	if f.passwordRef != "" {
		if request.Password, err = conf.ResolveSecret(f.passwordRef, typos.ReadSecret, a.Streams.LookupEnv, false); err != nil {
			return exit.BadInputf("--password-ref: %w", err)
		}
	}
	done := a.Printer.Progress("inspecting %s and its replicas", primary.Address)
	defer done()
	ctx, cancel := context.WithTimeout(ctx, a.Conn.Timeout)
	defer cancel()
	found, err := discover(ctx, request)
	if err != nil {
		return err
	}
	done()
	if len(found.Replicas) == 0 {
		found.Findings = append(found.Findings, Finding{Server: primary.Address, Rule: "replicas", Input: "none",
			Detail: "nobody replicates from it now: nothing can be switched to. If there should be replicas, fix their replication first"})
	}
	found.Findings = append(found.Findings, tlsFindings(found.Replicas)...)
	found.Findings = append(found.Findings, delayFindings(found.Replicas)...)
	content := importYAML(f, found, a.Now())
	if _, err := conf.Parse([]byte(content), conf.Options{Dev: f.probeRef == ""}); err != nil {
		found.Findings = append(found.Findings, Finding{
			Server: f.primary, Rule: "configuration", Problem: true, Input: "not valid yet", Detail: strings.ReplaceAll(err.Error(), "\n", "; "),
		})
	}
	return showImported(a, found, content)
}

// showImported shows the configuration and, on stderr, the findings.
func showImported(a *app.App, found *Topology, content string) error {
	problems := 0
	notes := text.NewWriter(a.Streams.Err, a.Streams.Color(a.Streams.ErrTTY))
	for _, n := range found.Findings {
		kind, style := "advice", text.Plain
		if n.Problem {
			problems, kind, style = problems+1, "problem", text.Bad
		}
		notes.Marked(style, "%s: %s: %s is %s", n.Server, kind, n.Rule, cmp.Or(n.Input, "not known"))
		if n.Detail != "" {
			notes.Line("    %s", n.Detail)
		}
	}
	if a.Printer.Format == printer.Table {
		if err := notes.Flush(); err != nil {
			return fmt.Errorf("write the findings: %w", err)
		}
	}
	v := printer.Output{
		JSON: map[string]any{"config": content, "topology": found},
		Text: func(t *text.Writer) { t.Raw(content) },
	}
	if problems > 0 {
		v.Err = exit.Unhealthyf("%s of this setup; a switch would fail or be unsafe until they are gone", view.Count(problems, "problem", "problems"))
	}
	return a.Printer.Answer(v)
}

const editionComment = `# The defaults version, as zeroctl setup installs it. It has automatic failover, and failsafe, for which the agents need --listen.
# When a disk is short of space, it purges binary logs early, and a clone deletes its replica's data first.
`

// importYAML renders a setup's configuration. Unreachable servers are commented out, because a switch to them
// would fail. The defaults that need a consent and have a key are declined.
func importYAML(f importFlags, found *Topology, now time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Written by zeroctl group import from %s, %s UTC.\n", found.Primary.Address, now.UTC().Format("2006-01-02 15:04"))
	b.WriteString(editionComment)
	fmt.Fprintf(&b, "edition: %d\n", conf.NewestEdition)
	fmt.Fprintf(&b, "basic:\n  config_name: %q\n", f.cluster)
	b.WriteString("  # The account with which proxies probe the databases: it needs no privilege.\n")
	fmt.Fprintf(&b, "  user: %q\n", f.probeUser)
	if f.probeRef != "" {
		fmt.Fprintf(&b, "  password: %q\n", f.probeRef)
	}
	fmt.Fprintf(&b, "host_groups:\n  - name: %q\n", f.group)
	if found.Flavor == api.FlavorMySQL {
		b.WriteString("    flavor: mysql\n    switch:\n")
		b.WriteString("      # A MySQL primary that crashes often keeps transactions that no replica has. It returns through a clone.\n      auto_clone: true\n")
	} else {
		b.WriteString("    switch:\n      # With true, a clone replaces the data of a replica that cannot rejoin, as after zeroctl setup.\n      auto_clone: false\n")
	}
	b.WriteString("    # With true, every ordinary account of the servers logs in through the proxies, as after zeroctl setup.\n    server_accounts: false\n")
	b.WriteString("    # The position is the index; index 0 is the primary now.\n    active_write: 0\n    write:\n")
	fmt.Fprintf(&b, "      - %q%s\n", found.Primary.Address, comment(found.Primary.Version))
	for _, r := range found.Replicas {
		mark := ""
		if !r.Reachable {
			mark = "# not reachable: "
		}
		fmt.Fprintf(&b, "      %s- %q%s\n", mark, r.Address, comment(r.Version))
	}
	if observers := observersOf(found.Replicas); len(observers) > 0 {
		b.WriteString("    # These have a " + found.Primary.delayOption() + ". A read replica keeps it, and is never promoted.\n    observers:\n")
		for _, address := range observers {
			fmt.Fprintf(&b, "      - %q\n", address)
		}
	}
	b.WriteString(tlsComment(found.Replicas))
	fmt.Fprintf(&b, "# The users that clients log in with, for example:\n# users:\n#   - name: app\n#     password: \"${file:/etc/zero/app.pw}\"\n#     host_group: %q\n", f.group)
	return b.String()
}

// observersOf lists the delayed replicas, unless no other replica would be left to acknowledge.
func observersOf(replicas []Server) (list []string) {
	if !slices.ContainsFunc(replicas, func(r Server) bool { return r.Reachable && r.DelayS == 0 }) {
		return nil
	}
	for _, r := range replicas {
		if r.DelayS > 0 {
			list = append(list, r.Address)
		}
	}
	return list
}

func (s Server) delayOption() string {
	if v, err := mysql.ParseVersion(s.Version); err == nil && v.Flavor == mysql.MySQL {
		return "SOURCE_DELAY"
	}
	return "MASTER_DELAY"
}

// delayFindings says what becomes of each delayed replica.
func delayFindings(replicas []Server) (list []Finding) {
	problem, detail := false, "the configuration makes it a read replica, which keeps its delay and is never promoted"
	if len(observersOf(replicas)) == 0 {
		problem, detail = true, "no switchover goes to a delayed replica, and there is no other: lift the delay, or add a replica"
	}
	for _, r := range replicas {
		if r.DelayS > 0 {
			list = append(list, Finding{Server: r.Address, Rule: r.delayOption(), Problem: problem, Input: fmt.Sprint(r.DelayS, " s"), Detail: detail})
		}
	}
	return list
}

// comment is a YAML comment at the end of a line.
func comment(s string) string {
	if s == "" {
		return ""
	}
	return " # " + text.Printable(s, false)
}
