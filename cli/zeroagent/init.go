package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"strconv"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/mysql"
)

// initFailed makes the SQL client at the end of a pipe fail, because the pipe hides init's exit code.
const initFailed = "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT='zeroagent init failed, nothing was changed: its own message says why';\n"

// sharedProbePassword warns of what happens without --strict-accounts.
const sharedProbePassword = "-- Warning: a new probe account gets the agent's password, which every proxy could then read. Add --probe-password-ref.\n"

// importUser is the account of zeroctl group import.
const importUser = "zero_import"

// probeUser is the default account of the proxies' probes.
const probeUser = "zero_probe"

type initFlags struct {
	sql, settings bool
	onlyVerify    bool
	flavor        string
	serverID      uint32
	hosts         []string
	replHost      string
	logBin        string
	probeUser     string
	probeHost     string
	probePass     string
	importHost    string // where zeroctl group import runs
	importPass    string
	http          string // the agent's own --http
}

// initCommand prints what a database server needs before its agent can work.
func (o *options) initCommand() *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Print the accounts and settings that a database server needs",
		Long: `init prints the settings for my.cnf and the SQL for three accounts: agent, replication
and probe. Proxies use the probe account, which has no privilege. Run the SQL as an
administrator on every server of the group. The SQL is safe to repeat and contains the
passwords as hashes. With --backup-password-ref, init adds an account for full backups.
With --replication-tls the replication account requires TLS, and with
--replication-tls-cert a client certificate. Otherwise it keeps what it requires.

With --strict-accounts, the accounts need different passwords, MySQL's replication account
may not clone, and the SQL installs the procedure with which proxies look for temporary
tables. It also creates zero_verify, with which agents read all tables for "zeroctl group
verify" and restore tests. --only-verify-account adds that account to an installation
without strict accounts. --strict-accounts and --manage-events must be those of the agents.

The settings appear as comments in the SQL. If the SQL goes to a pipe or a file, init
also prints the settings on stderr. You can restart a server with these settings at any
time, even before its agent runs.

init connects to no server, so MySQL needs --flavor mysql. That SQL also installs the
plugins for semi-sync and clones, and lifts super_read_only while it runs.`,
		Example: `  zeroagent init --print-sql --password-ref '${file:/etc/zero/agent.password}' \
            --replication-password-ref '${file:/etc/zero/replication.password}' \
            --probe-password-ref '${file:/etc/zero/probe.password}' | mariadb -u root
  zeroagent init --print-settings --mysql 10.0.0.21:3306 --server-id 1 --server-conf /etc/mysql/zero.cnf > /etc/mysql/mariadb.conf.d/70-zero.cnf
  zeroagent init --flavor mysql --print-settings --mysql 10.0.0.21:3306 > /etc/mysql/mysql.conf.d/zero.cnf`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.http = flagOf(cmd, "http")
			err := o.printInit(f, cmd.OutOrStdout(), cmd.ErrOrStderr())
			if err != nil && f.sql && !isTerminal(cmd.OutOrStdout()) {
				_, werr := io.WriteString(cmd.OutOrStdout(), initFailed)
				err = errors.Join(err, werr)
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&f.sql, "print-sql", false, "print the SQL")
	cmd.Flags().BoolVar(&f.settings, "print-settings", false, "print only the settings, as a my.cnf file")
	cmd.Flags().BoolVar(&f.onlyVerify, "only-verify-account", false, "with --print-sql: print only the account "+mysql.VerifyUser+", which may read all tables from --agent-host and --replication-host")
	cmd.Flags().StringVar(&f.flavor, "flavor", string(mysql.MariaDB), "the server's flavor: mariadb or mysql")
	cmd.Flags().Uint32Var(&f.serverID, "server-id", 0, "server_id to show among the settings")
	cmd.Flags().StringVar(&f.logBin, "log-bin", "", "binary log name for a new server; a server that has a binary log keeps its name")
	cmd.Flags().StringSliceVar(&f.hosts, "agent-host", nil, "host patterns that the agent connects from (default localhost and 127.0.0.1)")
	cmd.Flags().StringVar(&f.replHost, "replication-host", "%", "host pattern that replicas connect from")
	cmd.Flags().StringVar(&f.probeUser, "probe-user", probeUser, "account with which proxies probe the server; empty: print none")
	cmd.Flags().StringVar(&f.probeHost, "probe-host", "%", "host pattern that proxies connect from")
	cmd.Flags().StringVar(&f.probePass, "probe-password-ref", "", "password of --probe-user: ${file:/path} or ${env:NAME} (default: an existing account keeps its password, a new account gets --password-ref, or with --strict-accounts a random one)")
	cmd.Flags().StringVar(&f.importHost, "import-host", "", "also print the account "+importUser+", with which zeroctl group import inspects the server from this host; drop the account afterwards")
	cmd.Flags().StringVar(&f.importPass, "import-password-ref", "", "password of the import account: ${file:/path} or ${env:NAME}")
	return cmd
}

func (o *options) printInit(f initFlags, out, notes io.Writer) error {
	if f.sql == f.settings {
		return fmt.Errorf("init changes nothing: add --print-sql and run its output, or add --print-settings")
	}
	if err := o.replTLS.validate(); err != nil {
		return err
	}
	p := mysql.InitParams{
		Flavor: mysql.Flavor(f.flavor), AgentUser: o.user, AgentHosts: f.hosts, ReplicationUser: o.replUser, ReplicationHost: f.replHost,
		ProbeUser: f.probeUser, ProbeHost: f.probeHost,
		Strict: o.strict, ManageEvents: o.events, SemiSync: o.semiSync, ServerID: f.serverID, ServerConf: o.serverConf, LogBin: f.logBin, HTTP: f.http,
	}
	o.replTLS.require(&p)
	var err error
	if p.ReportHost, p.ReportPort, err = o.reported(); err != nil {
		return err
	}
	settings, err := mysql.Settings(p)
	if err != nil {
		return err
	}
	if f.settings {
		_, err = io.WriteString(out, settings)
		return err
	}
	if err := o.passwords(&p); err != nil {
		return err
	}
	if f.onlyVerify {
		sql, err := mysql.VerifySQL(p)
		if err == nil {
			_, err = io.WriteString(out, sql)
		}
		return err
	}
	if f.probePass != "" {
		if p.ProbePassword, err = o.initSecret("--probe-password-ref", f.probePass, f.probeUser); err != nil {
			return err
		}
	}
	if f.importHost != "" {
		p.ImportUser, p.ImportHost = importUser, f.importHost
		if f.importPass == "" {
			return fmt.Errorf("--import-password-ref is needed with --import-host: the SQL sets this password")
		}
		if p.ImportPassword, err = o.initSecret("--import-password-ref", f.importPass, importUser); err != nil {
			return err
		}
	}
	sql, err := mysql.InitSQL(p)
	if err != nil {
		return err
	}
	if p.ProbeUser != "" && p.ProbePassword == "" && !p.Strict {
		sql = sharedProbePassword + sql
	}
	if _, err = io.WriteString(out, sql); err != nil || isTerminal(out) {
		return err
	}
	_, err = io.WriteString(notes, settings) // the SQL client drops the comments that hold the settings
	return err
}

// passwords adds the passwords of the agent's own settings.
func (o *options) passwords(p *mysql.InitParams) (err error) {
	if o.password == "" || o.replPass == "" {
		return fmt.Errorf("--password-ref and --replication-password-ref are needed: the SQL sets these passwords")
	}
	if p.AgentPassword, err = o.initSecret("--password-ref", o.password, o.user); err != nil {
		return err
	}
	if p.ReplicationPassword, err = o.initSecret("--replication-password-ref", o.replPass, o.replUser); err != nil {
		return err
	}
	if own, replication := o.rotated(); own != "" {
		p.AgentPassword, p.ReplicationPassword = own, replication
	}
	if o.backup.password != "" {
		p.BackupUser = o.backup.user
		p.BackupPassword, err = o.initSecret("--backup-password-ref", o.backup.password, o.backup.user)
	}
	return err
}

// initSecret reads a password that may not have been chosen yet.
func (o *options) initSecret(flag, ref, account string) (string, error) {
	s, err := o.secret(ref)()
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s: %w: choose a password for %s and write it into that file, the same on every host that names it", flag, err, account)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	return s, nil
}

// reported returns the server's public address: --mysql if set, otherwise the host name.
func (o *options) reported() (host string, port uint16, err error) {
	if o.mysql == "" {
		host, err = os.Hostname()
		return host, 0, err
	}
	host, text, err := net.SplitHostPort(o.mysql)
	if err != nil {
		return "", 0, fmt.Errorf("--mysql: %w", err)
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("--mysql %q: want host:port", o.mysql)
	}
	return host, uint16(n), nil
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(f.Fd()), unix.TCGETS)
	return err == nil
}
