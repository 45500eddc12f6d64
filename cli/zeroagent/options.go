package main

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/agent/tunnel"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/disks"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/drill"
)

// options are the agent's flags.
type options struct {
	network link.Network

	name       string
	zone       string
	data       string
	keepers    []string
	mysql      string
	socket     string
	serverConf string
	user       string
	password   string // reference
	replUser   string
	replPass   string // reference
	adminUsers []string
	semiSync   bool
	events     bool
	strict     bool // --strict-accounts
	guard      bool
	dev        bool
	rehearse   time.Duration

	listen, advertise string
	peerToken         daemon.Secret // among agents
	lendToken         daemon.Secret // of proxies

	replTLS replicationTLSOptions
	grpc    grpcOptions
	clone   cloneOptions
	backup  backupOptions
	rotate  rotateOptions
	dba     dbaOptions

	tunnel   tunnel.Options
	enrolKey daemon.Secret

	unwatched disks.Unwatched
}

func (o *options) app() daemon.App {
	o.user, o.replUser, o.semiSync, o.guard, o.adminUsers = "zero_agent", "zero_repl", true, true, []string{"root"}
	o.rehearse, o.strict, o.events = drill.DefaultEvery, true, true
	app := daemon.App{
		Name:  "zeroagent",
		Short: "zeroagent runs on a database host and makes its server writable or read-only as the keepers decide",
		Example: `  zeroagent --name db1 --data /var/lib/zero/agent --mysql 10.0.0.21:3306 --socket /run/mysqld/mysqld.sock \
            --keepers 10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001 \
            --password-ref '${file:/etc/zero/agent.password}' --replication-password-ref '${file:/etc/zero/replication.password}'

  Print the accounts and settings that the agent needs:
  zeroagent init --print-sql`,
		HTTP: "127.0.0.1:7301",
		Flags: []settings.Flag{
			{Name: "name", Value: &o.name, Arg: "name", Usage: "name of this agent (default: from its certificate, or the hostname)"},
			{Name: "zone", Value: &o.zone, Arg: "name", Usage: "rack or datacenter of this host; a failover prefers replicas in the old primary's zone"},
			{Name: "data", Value: &o.data, Arg: "dir", Usage: "this agent's own data directory; required"},
			{Name: "keepers", Value: &o.keepers, Arg: "host:port,…", Usage: "control ports (--listen) of the keepers; required"},
			{Name: "mysql", Value: &o.mysql, Arg: "host:port", Usage: "address of the database server, as in the host group's write list; required"},
			{Name: "socket", Value: &o.socket, Arg: "path", Usage: "unix socket of the server (default: connect to --mysql); needed to kill a hung server"},
			{Name: "server-conf", Value: &o.serverConf, Arg: "path", Usage: "file that the agent writes and my.cnf includes; it makes a restarted old primary drop unacknowledged transactions"},
			{Name: "user", Value: &o.user, Arg: "name", Usage: "the agent's database account"},
			{Name: "password-ref", Value: &o.password, Arg: "reference", Usage: "password of --user: ${file:/path} or ${env:NAME}; required"},
			{Name: "replication-user", Value: &o.replUser, Arg: "name", Usage: "account that this server replicates with"},
			{Name: "replication-password-ref", Value: &o.replPass, Arg: "reference", Usage: "password of --replication-user: ${file:/path} or ${env:NAME}; required"},
			{Name: "admin-users", Value: &o.adminUsers, Arg: "name,…", Usage: "accounts allowed to hold READ_ONLY ADMIN"},
			{Name: "semi-sync", Value: &o.semiSync, Usage: "enable semi-synchronous replication to match the server's role"},
			{Name: "strict-accounts", Value: &o.strict, Former: "false", Usage: "use the accounts that init prints with this flag, which share no password and give MySQL's clones their own; host-based grants that a proxy would merge are then critical"},
			{Name: "manage-events", Value: &o.events, Former: "false", Usage: "turn the event scheduler on and off with the server's role; --user needs SUPER"},
			{Name: "guard", Value: &o.guard, Usage: "run a guard process: if the agent dies or hangs, the guard makes the server read-only before the lease ends"},
			{Name: "listen", Value: &o.listen, Arg: "host:port", Usage: "address for clones, and for failsafe: the group's other agents and proxies call it while no keeper is reachable"},
			{Name: "advertise", Value: &o.advertise, Arg: "host:port", Usage: "address at which other hosts reach --listen (default: --listen)"},
			{Name: "peer-token-ref", Value: &o.peerToken, Arg: "reference", Usage: "token that authenticates a group's agents to each other: ${file:/path} or ${env:NAME}; --listen needs it or a join file"},
			{Name: "lend-token-ref", Value: &o.lendToken, Arg: "reference", Usage: "token that proxies present to borrow leases: ${file:/path} or ${env:NAME}; --listen needs it or a join file"},
			o.unwatched.Flag(),
			{Name: "rehearse-every", Value: &o.rehearse, Usage: "interval of readiness checks"},
			{Name: "dev", Value: &o.dev, Usage: "accept literal passwords"},
		},
		Validate: o.validate,
		Run:      o.run,
	}
	app.Flags = slices.Concat(app.Flags, o.network.Flags("zeroagent"), o.dba.flags(), o.replTLS.flags(), o.grpc.flags(), o.clone.flags(), o.backup.flags(), o.rotate.flags(), o.tunnelFlags())
	app.Commands = append(app.Commands, o.initCommand(), o.superviseCommand(), serverCommand(), installCommand(), apparmorCommand(), o.awaitStartCommand(), o.guardCommand(), o.drillCommand(), o.resetCommand(), o.movedCommand(), decryptCommand(), link.TrustCommand(&o.data))
	for _, atStop := range []*cobra.Command{o.handOverCommand(), o.prepareStopCommand(), o.recordExitCommand()} {
		atStop.PreRun = func(cmd *cobra.Command, _ []string) { o.findData(cmd, setup.AgentDir()) }
		app.Commands = append(app.Commands, daemon.DespiteBadSettings(atStop)) // a typo must not turn a hand-over into a failover
	}
	return app
}

func (o *options) validate() (err error) {
	if o.name, err = o.network.Name(o.name, o.data); err != nil {
		return err
	}
	if _, err := conf.ParseDatasource(o.mysql); err != nil {
		return fmt.Errorf("--mysql: %w", err)
	}
	if host, _, err := net.SplitHostPort(o.mysql); err != nil || host == "" {
		return fmt.Errorf("--mysql %q: want host:port", o.mysql)
	}
	if err := link.CheckKeepers(o.keepers); err != nil {
		return err
	}
	switch {
	case o.data == "":
		return fmt.Errorf("--data is needed: the agent stores its promises there")
	case len(o.keepers) == 0:
		return fmt.Errorf("--keepers is needed")
	case o.password == "" || o.replPass == "":
		return fmt.Errorf("--password-ref and --replication-password-ref are needed")
	}
	if err := drill.ValidateEvery(o.rehearse); err != nil {
		return fmt.Errorf("--rehearse-every: %w", err)
	}
	if err := o.unwatched.Validate(); err != nil {
		return err
	}
	if err := o.validateListen(); err != nil {
		return err
	}
	_, err = o.secret(o.password)()
	if err != nil {
		return fmt.Errorf("--password-ref: %w", err)
	}
	if _, err = o.secret(o.replPass)(); err != nil {
		return fmt.Errorf("--replication-password-ref: %w", err)
	}
	return cmp.Or(o.validateDBA(), o.replTLS.validate(), o.validateGRPC(), o.validateClone(), o.validateBackup(), o.rotate.validate(), o.validateTunnel())
}

// secret rereads the password on every use.
func (o *options) secret(ref string) func() (string, error) {
	return func() (string, error) {
		s, err := conf.ResolveSecret(ref, daemon.ReadSecretFile, os.LookupEnv, o.dev)
		return s.Reveal(), err
	}
}

func (o *options) database() mysql.Config {
	return agent.Files(o.data).WithPaths(mysql.Config{
		Address: o.mysql, Socket: o.socket, User: o.user, Password: o.agentPassword,
		ReplicationUser: o.replUser, ReplicationPassword: o.replicationPassword,
		ReplicationTLS: o.replTLS.settings(),
		AdminUsers:     o.adminUsers, SemiSync: o.semiSync, ManageEvents: o.events, StrictAccounts: o.strict,
	})
}
