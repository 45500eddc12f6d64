package healthy

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// server is a database host: a server and its agent.
type server struct {
	*fleet.Maria
	site     *site
	host     int
	agent    *fleet.Agent
	env      []string // the agent's settings, for commands on this host
	filtered bool     // on purpose, so its tables may differ
	rebuilt  bool     // by a remedy
}

// noSuchSession is the server's error ER_NO_SUCH_THREAD.
const noSuchSession = 1094

// newServer starts nothing. The binary and relay logs have a volume of their own.
func (s *site) newServer(host int, zone string) *server {
	name := fmt.Sprint("db", host-serverHost+1)
	r, logs := &server{site: s, host: host}, s.volume(name)
	var err error
	r.Maria, err = s.fleet.NewMaria(s.Context(), fleet.MariaConfig{Name: name, Host: s.fleet.Host(host), ServerID: uint32(host - serverHost + 1), Args: []string{
		"--log-bin=" + filepath.Join(logs, "binlog"), "--relay-log=" + filepath.Join(logs, "relay"),
		"--innodb-buffer-pool-size=16M", "--key-buffer-size=1M", "--loose-aria-pagecache-buffer-size=4M", "--innodb-buffer-pool-load-at-startup=0",
	}})
	s.must(err)
	agent := "agent-" + name
	r.env = []string{
		"ZERO_MYSQL=" + r.Addr(), "ZERO_SOCKET=" + r.Socket(), "ZERO_DATA=" + s.path(agent+"-volume"),
		"ZERO_PASSWORD_REF=" + s.secret(agent, s.agentAccount.Password), "ZERO_REPLICATION_PASSWORD_REF=" + s.secret(agent+"-replication", s.replicationAccount.Password),
	}
	r.env = append(r.env, s.fleet.AgentEnvironment(r.Maria)...)
	r.agent, err = s.fleet.NewAgent(s.Context(), fleet.AgentConfig{
		Name: agent, Process: s.process(agent, host), Maria: r.Maria, Account: s.agentAccount, Replication: s.replicationAccount, ServerConf: true,
		NoService: true, Args: []string{
			"--zone", zone,
			"--clone-start-command", s.systemctl(name) + " start " + flavor, "--clone-stop-command", s.systemctl(name) + " stop " + flavor,
		},
	})
	s.must(err)
	s.units.add(r)
	return r
}

// spareServer starts a fourth server that follows the primary asynchronously. It has no running agent, and is in no group.
func (s *site) spareServer() *server {
	r, primary := s.newServer(spareHost, "c"), s.primary()
	s.must(r.Start(s.Context()))
	s.must(s.fleet.InitAccounts(s.Context(), r.Maria, s.agentAccount, s.replicationAccount))
	s.must(r.PointAt(s.Context(), primary.Maria, s.replicationAccount))
	r.sql("START SLAVE")
	s.must(r.WaitCaughtUp(s.Context(), primary.Maria))
	return r
}

// join adds a server to the group.
func (s *site) join(r *server) {
	s.servers = append(s.servers, r)
	s.must(r.agent.Launch())
	s.push()
	s.recovers()
}

// server finds a member of the group by its name or its address.
func (s *site) server(name string) *server {
	s.Helper()
	i := slices.IndexFunc(s.servers, func(r *server) bool { return r.Name() == name || r.Addr() == name })
	s.must(expect(i >= 0, "the group has no server %q", name))
	return s.servers[i]
}

// primary is the primary that status named last.
func (s *site) primary() *server {
	s.Helper()
	return s.server(s.last.primary())
}

// other returns the first replica that is not r.
func (s *site) other(r *server) *server {
	return s.servers[slices.IndexFunc(s.servers, func(o *server) bool { return o != r && o != s.primary() })]
}

// writes matches the statements that super_read_only refuses.
var writes = regexp.MustCompile(`^(CREATE|ALTER|DROP|GRANT|REVOKE|INSERT|UPDATE|INSTALL|UNINSTALL) `)

// sql runs statements as root, whatever an earlier action has made the default of new sessions.
func (r *server) sql(statements ...string) {
	r.site.Helper()
	all := []string{"SET SESSION TRANSACTION READ WRITE"}
	for _, statement := range statements {
		all = append(all, r.SQL(statement))
	}
	if flavor == testkit.FlavorMySQL && slices.ContainsFunc(statements, writes.MatchString) && r.value("SELECT @@global.super_read_only") == "1" {
		// The lock keeps the agent from restoring the fence before the last statement.
		all = slices.Concat([]string{"DO GET_LOCK('zero.accounts', 10)", "SET GLOBAL super_read_only=0"}, all,
			[]string{"SET gtid_next=AUTOMATIC", "SET GLOBAL super_read_only=1"})
	}
	r.site.must(r.Exec(r.site.Context(), all...))
}

// disconnect ends the sessions of a user.
func (r *server) disconnect(user string) {
	sessions, err := r.Rows(r.site.Context(), "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = ?", user)
	r.site.must(err)
	for _, session := range sessions {
		if e, ok := errors.AsType[*mysql.MySQLError](r.Exec(r.site.Context(), "KILL "+session["ID"])); ok && e.Number != noSuchSession {
			r.site.Fatal(e)
		}
	}
}

// local runs statements that the binary log does not see.
func (r *server) local(statements ...string) {
	r.site.Helper()
	r.sql(append([]string{"SET SESSION sql_log_bin=0"}, statements...)...)
}

// whileStopped runs statements that need replication stopped. The agent may start it in between, so the attempt is repeated.
func (r *server) whileStopped(statements string) {
	r.site.Helper()
	r.site.await(func() error { return r.Exec(r.site.Context(), r.SQL("STOP SLAVE; "+statements+"; START SLAVE")) })
}

func (r *server) value(query string) string {
	r.site.Helper()
	v, err := r.Value(r.site.Context(), r.SQL(query))
	r.site.must(err)
	return v
}

// hold runs statements in a session that stays open until release, or until the run ends.
func (r *server) hold(statements string) (release func()) {
	r.site.Helper()
	conn, err := r.DB().Conn(r.site.Context())
	r.site.must(err)
	release = sync.OnceFunc(func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }) // discards the connection with its session
	r.site.Cleanup(release)
	_, err = conn.ExecContext(r.site.Context(), statements)
	r.site.must(err)
	return release
}

// boot starts the server with the options that its agent wrote.
func (r *server) boot(ctx context.Context) error {
	options, err := r.agent.ServerOptions()
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return r.Start(ctx, options...)
}

// restart stops the server, and starts it after a change.
func (r *server) restart(change func()) {
	r.site.Helper()
	r.site.must(r.Stop(r.site.Context()))
	change()
	r.site.must(r.boot(r.site.Context()))
}

// reconfigure restarts the server with one more line in its my.cnf.
func (r *server) reconfigure(line string) (undo func()) {
	before, err := os.ReadFile(r.SettingsFile())
	r.site.must(err)
	with := func(text []byte) {
		r.restart(func() { r.site.must(os.WriteFile(r.SettingsFile(), text, 0o600)) })
	}
	with(fmt.Appendf(nil, "%s\n[mysqld]\n%s\n", before, line))
	return func() { with(before) }
}

// image copies the stopped server's data and logs. restore puts that copy back while the server is stopped.
func (r *server) image() (restore func()) {
	s, image := r.site, r.site.path(r.Name()+"-image")
	s.sh(`rm -rf "$1"; mkdir "$1"; cp -a "$2" "$1/data"; cp -a "$3" "$1/logs"`, image, r.DataDir(), s.volumeOf(r))
	return func() {
		s.sh(`rm -r "$2" "$3"/*; cp -a "$1/data" "$2"; cp -a "$1/logs"/* "$3"`, image, r.DataDir(), s.volumeOf(r))
	}
}

// purge deletes all binary logs that the server has written so far.
func (r *server) purge() {
	r.sql("FLUSH BINARY LOGS")
	r.site.await(func() error {
		logs, err := r.Rows(r.site.Context(), "SHOW BINARY LOGS")
		if err != nil || len(logs) == 1 {
			return err
		}
		return errors.Join(r.Exec(r.site.Context(), "PURGE BINARY LOGS TO '"+logs[len(logs)-1]["Log_name"]+"'"), errors.New("older logs remain"))
	})
}
