package fleet

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
)

// ProbeUser is the proxies' own account.
const ProbeUser = "zero_probe"

// The passwords of the Accounts.
const (
	AgentPassword       = "Agent-password-1"
	ReplicationPassword = "Replica-password-1"
)

// Accounts returns the agent's and the replication account under their default names. In a legacy fleet they share the password of
// ProbeUser, and a second site has passwords of its own.
func (f *Fleet) Accounts(probePassword string) (agent, replication Account) {
	agent = Account{User: "zero_agent", Password: AgentPassword}
	replication = Account{User: "zero_repl", Password: ReplicationPassword}
	switch {
	case !f.Shipped():
		agent.Password = probePassword
		replication.Password = probePassword
	case f.opts.Beside != nil:
		agent.Password += "-second"
		replication.Password += "-second"
	}
	return agent, replication
}

// SetProbePassword chooses the password with which InitAccounts creates ProbeUser. In a legacy fleet that has the agent's.
func (f *Fleet) SetProbePassword(password string) (err error) {
	f.probeRef, err = f.Secret("init-probe", password)
	return err
}

// StartGroup starts fresh servers, creates ProbeUser and the Accounts on each, and makes the first server the primary of the others.
func (f *Fleet) StartGroup(ctx context.Context, servers []*Maria, password string) error {
	if err := f.SetProbePassword(password); err != nil {
		return err
	}
	agent, replication := f.Accounts(password)
	err := each(ctx, len(servers), func(ctx context.Context, i int) error {
		if err := servers[i].Start(ctx); err != nil {
			return err
		}
		return f.InitAccounts(ctx, servers[i], agent, replication)
	})
	if err != nil {
		return err
	}
	return f.Replicate(ctx, servers[0], replication, servers[1:]...)
}

// Configuration is a cluster with one host group and one application account. Unless its servers are of a legacy fleet,
// it also has the keys that `zeroctl setup` writes.
type Configuration struct {
	Cluster, Group string
	// Servers are the host group. The first is the primary.
	Servers []*Maria
	// User is the application's account.
	User string
	// PasswordRef refers to its password, and to that of ProbeUser.
	PasswordRef string
	// MaxConnections limits the application's account. Zero: the default.
	MaxConnections int
	// Edition replaces the shipped edition.
	Edition Edition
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

// Edition is an older edition than the shipped one. It counts only with its reason.
type Edition struct {
	Number  int
	Because string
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
	topKeys, basicKeys := "", ""
	if len(c.Servers) > 0 && c.Servers[0].authority != nil {
		top := maps.Clone(shipped.Configuration)
		if c.Edition.Because != "" {
			top["edition"] = c.Edition.Number
		}
		topKeys = shippedKeys(top, "", "basic", "host_groups")
		basicKeys = shippedKeys(shipped.Configuration["basic"].(keys), "  ", "config_name", "user", "password")
		groupKeys += shippedKeys(shipped.group(), "    ", "name", "flavor", "write", "tls_authority")
		groupKeys += fmt.Sprintf("    tls_authority: %q\n", base64.StdEncoding.EncodeToString(c.Servers[0].authority.Leaf.Raw))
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
	text := topKeys + fmt.Sprintf(`basic:
  config_name: %[1]s
  user: %[2]s
  password: %[3]s
%[9]sswitch:
  %[4]s
host_groups:
  - name: %[5]s
    write: "%[6]s"
%[8]susers:
  - name: %[7]s
    password: %[3]s
    host_group: %[5]s
`, c.Cluster, ProbeUser, c.PasswordRef, strings.Join(c.Switch, "\n  "), c.Group, strings.Join(write, ", "), c.User, groupKeys, basicKeys)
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
