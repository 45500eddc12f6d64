package fleet

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Accounts returns the agent's and the replication account under their default names, with one password.
func Accounts(password string) (agent, replication Account) {
	return Account{User: "zero_agent", Password: password}, Account{User: "zero_repl", Password: password}
}

// StartGroup starts fresh servers, creates the Accounts on each, and makes the first server the primary of the others.
// initFlags go to `zeroagent init`.
func (f *Fleet) StartGroup(ctx context.Context, servers []*Maria, password string, initFlags ...string) error {
	agent, replication := Accounts(password)
	return f.StartGroupWith(ctx, servers, agent, replication, initFlags...)
}

// StartGroupWith is StartGroup for accounts with passwords of their own.
func (f *Fleet) StartGroupWith(ctx context.Context, servers []*Maria, agent, replication Account, initFlags ...string) error {
	err := each(ctx, len(servers), func(ctx context.Context, i int) error {
		if err := servers[i].Start(ctx); err != nil {
			return err
		}
		return f.InitAccounts(ctx, servers[i], agent, replication, initFlags...)
	})
	if err != nil {
		return err
	}
	return f.Replicate(ctx, servers[0], replication, servers[1:]...)
}

// Configuration is a cluster with one host group and one application account.
type Configuration struct {
	Cluster, Group string
	// Servers are the host group. The first is the primary.
	Servers []*Maria
	// ProbeUser is the proxies' own login, and User the application's.
	ProbeUser, User string
	// PasswordRef refers to the password of both.
	PasswordRef string
	// MaxConnections limits the application's account. Zero: the default.
	MaxConnections int
	// Edition is that key. Zero: none.
	Edition int
	// Switch are the lines of the switch section, such as "policy: available".
	Switch []string
	// GroupKeys are further lines of the host group, such as "max_conn: 100".
	GroupKeys []string
	// Features turn the pool and the read split on.
	Features Features
	// SplitTransactions gives the application that key, beside Features.ReadSplit.
	SplitTransactions bool
	// Replay gives the application the key replay. Run markers.Statements on the primary first.
	Replay bool
}

// YAML is the configuration's text. The application's account comes last, so a test can append others.
func (c Configuration) YAML() string {
	var write []string
	for _, server := range c.Servers {
		write = append(write, server.Addr())
	}
	groupKeys := ""
	if len(c.Servers) > 0 {
		groupKeys = c.Servers[0].Pick("", "    flavor: mysql\n")
	}
	if c.Features.Pool {
		groupKeys += "    pool: true\n"
	}
	if c.Features.ReadSplit {
		groupKeys += fmt.Sprintf("    read: %q\n", strings.Join(write, ", "))
	}
	for _, line := range c.GroupKeys {
		groupKeys += "    " + line + "\n"
	}
	text := fmt.Sprintf(`basic:
  config_name: %[1]s
  user: %[2]s
  password: %[3]s
switch:
  %[4]s
host_groups:
  - name: %[5]s
    write: "%[6]s"
%[8]susers:
  - name: %[7]s
    password: %[3]s
    host_group: %[5]s
`, c.Cluster, c.ProbeUser, c.PasswordRef, strings.Join(c.Switch, "\n  "), c.Group, strings.Join(write, ", "), c.User, groupKeys)
	if c.Edition > 0 {
		text = fmt.Sprintf("edition: %d\n%s", c.Edition, text)
	}
	if c.MaxConnections > 0 {
		text += fmt.Sprintf("    max_connections: %d\n", c.MaxConnections)
	}
	if c.Features.ReadSplit {
		text += "    read_split: true\n"
	}
	if c.SplitTransactions {
		text += "    split_transactions: true\n"
	}
	if c.Replay {
		text += "    replay: true\n"
	}
	return text
}

// Push publishes a configuration with zeroctl, as an operator would.
func (f *Fleet) Push(ctx context.Context, c Configuration) error {
	file := filepath.Join(f.dir, c.Cluster+".yaml")
	if err := os.WriteFile(file, []byte(c.YAML()), 0o600); err != nil {
		return err
	}
	_, err := f.Ctl(ctx, "config", "push", file)
	return err
}
