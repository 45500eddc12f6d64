package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// AgentConfig describes a zeroagent and its server.
type AgentConfig struct {
	// Name names the process in the fleet.
	Name string
	Process
	// Maria is the server that the agent manages. The agent runs on that server's host.
	Maria *Maria
	// Address and Socket stand in for Maria, where the fleet does not run the server.
	Address, Socket string
	// Account is the agent's login, and Replication the replication login.
	Account, Replication Account
	// ServerConf lets the agent write the options of its server's next start. See Agent.ServerOptions.
	ServerConf bool
	// NoService leaves out the commands with which the agent has the fleet start and stop Maria. Args may name others.
	NoService bool
	// Args come at the end of the command line.
	Args []string
}

// Agent is a zeroagent of the fleet.
type Agent struct {
	*Daemon
	Maria      *Maria // the managed server
	serverConf string
}

// StartAgent starts a zeroagent on the fleet's keepers and waits until it is ready. Call InitAccounts first.
func (f *Fleet) StartAgent(ctx context.Context, cfg AgentConfig) (*Agent, error) {
	a, err := f.NewAgent(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return a, a.Start(ctx)
}

// NewAgent makes a zeroagent that is started later. Passwords go through private files.
func (f *Fleet) NewAgent(ctx context.Context, cfg AgentConfig) (*Agent, error) {
	if cfg.Maria != nil {
		cfg.Host, cfg.Address, cfg.Socket = cfg.Maria.host, cfg.Maria.Addr(), cfg.Maria.Socket()
	}
	if cfg.Address == "" {
		return nil, fmt.Errorf("make %s: an agent needs a server", cfg.Name)
	}
	a, own := &Agent{Maria: cfg.Maria}, []string{"--keepers", f.KeeperAddrs(), "--mysql", cfg.Address, "--socket", cfg.Socket}
	if cfg.ServerConf {
		a.serverConf = filepath.Join(f.dir, cfg.Name+".cnf")
		own = append(own, "--server-conf", a.serverConf)
	}
	accounts, accountsErr := f.accountFlags(cfg.Name, cfg.Account, cfg.Replication)
	server, serverErr := f.serverFlags(cfg)
	err := errors.Join(accountsErr, serverErr)
	if err == nil {
		a.Daemon, err = f.newDaemon(ctx, &joiner{role: api.RoleAgent}, cfg.Name, AgentHTTPPort, cfg.Process, own, accounts, server, f.opts.Flags.Agent, cfg.Args)
	}
	if err != nil {
		return nil, fmt.Errorf("make %s: %w", cfg.Name, err)
	}
	if cfg.Maria != nil && !cfg.NoService {
		f.watchers.Go(func() { f.serveRequests(a) })
	}
	return a, nil
}

// serverFlags are what the agent of one of the fleet's servers needs for failsafe, clones and replication over TLS.
func (f *Fleet) serverFlags(cfg AgentConfig) ([]string, error) {
	if cfg.Maria == nil {
		return []string{"--replication-tls-verify=false"}, nil // there is no CA
	}
	listen, err := f.Listen(cfg.Host, PeerPort)
	if err != nil {
		return nil, err
	}
	flags, err := f.tokenFlags(cfg.Name, "peer", "lend")
	flags = append(flags, "--listen", listen)
	if !cfg.NoService {
		flags = append(flags, f.serviceFlags(cfg.Maria)...)
	}
	if f.Shipped() {
		flags = append(flags, "--replication-tls-ca", cfg.Maria.CAFile())
	}
	return flags, err
}

// ServerOptions returns the options that the agent wrote for its server. The server's my.cnf does not include that file, so pass the
// options to Start. The error wraps os.ErrNotExist until the agent has written the file.
func (a *Agent) ServerOptions() ([]string, error) {
	data, err := os.ReadFile(a.serverConf)
	if err != nil {
		return nil, fmt.Errorf("read the options that %s wrote for its server: %w", a.Name(), err)
	}
	var options []string
	for line := range strings.Lines(string(data)) {
		if line == "[mariadb]\n" && a.Maria.Flavor() == testkit.FlavorMySQL { // MySQL skips this section, which is the last
			break
		}
		small := !strings.HasPrefix(line, "performance_schema") // it would cost each of the many servers 100 MB
		if key, value, ok := strings.Cut(line, "="); ok && small && !strings.HasPrefix(line, "#") {
			options = append(options, "--"+strings.TrimSpace(key)+"="+strings.TrimSpace(value))
		}
	}
	return options, nil
}

// InitAccounts creates the agent's and the replication account with the SQL of `zeroagent init --print-sql`, which also gets the extra
// flags. It writes no binary log, so call it for each server.
func (f *Fleet) InitAccounts(ctx context.Context, m *Maria, own, replication Account, extra ...string) error {
	if err := f.initAccounts(ctx, m, own, replication, extra); err != nil {
		return fmt.Errorf("init the accounts on %s: %w", m.Name(), err)
	}
	return nil
}

func (f *Fleet) initAccounts(ctx context.Context, m *Maria, own, replication Account, extra []string) error {
	flags, err := f.accountFlags("init-"+m.Name(), own, replication)
	if err != nil {
		return err
	}
	if m.Flavor() != testkit.FlavorMariaDB { // the releases do not know the flag
		flags = append(flags, "--flavor", m.Flavor())
	}
	flags = append(flags, f.shippedFlags(api.RoleAgent)...)
	if f.Shipped() {
		flags = append(flags, "--replication-tls-ca", m.CAFile())
	}
	if f.Shipped() && f.probeRef != "" {
		flags = append(flags, "--probe-password-ref", f.probeRef)
	}
	bin, err := f.BinDir(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, zeroctlTimeout)
	defer cancel()
	res, err := f.Run(ctx, filepath.Join(bin, "zeroagent"), slices.Concat([]string{"init", "--print-sql"}, flags, extra)...)
	if err != nil {
		return err
	}
	if res.Code != 0 {
		return fmt.Errorf("zeroagent init: exit %d: %s", res.Code, res.Stderr)
	}
	return m.Exec(ctx, noDelimiters.Replace(res.Stdout))
}

// noDelimiters removes what only the command-line client understands.
var noDelimiters = strings.NewReplacer("DELIMITER //\n", "", "//\nDELIMITER ;", ";")

func (f *Fleet) accountFlags(name string, own, replication Account) ([]string, error) {
	ownRef, err := f.Secret(name, own.Password)
	if err != nil {
		return nil, err
	}
	replicationRef, err := f.Secret(name+"-replication", replication.Password)
	return []string{"--user", own.User, "--password-ref", ownRef,
		"--replication-user", replication.User, "--replication-password-ref", replicationRef}, err
}

// Secret writes a private file and returns its reference, for configurations and flags. A second call with the same name replaces the
// secret.
func (f *Fleet) Secret(name, secret string) (reference string, err error) {
	if name == "" || name != filepath.Base(name) || name[0] == '.' {
		return "", fmt.Errorf("%q cannot name a secret: it is used as a file's name", name)
	}
	dir := filepath.Join(f.dir, ".secrets")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("write the secret %s: %w", name, err)
	}
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(secret), 0o600); err != nil {
		return "", fmt.Errorf("write the secret %s: %w", name, err)
	}
	return "${file:" + path + "}", nil
}
