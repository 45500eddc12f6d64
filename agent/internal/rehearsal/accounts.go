package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/finding"
)

// use is what an account is for.
type use struct {
	refused, lacking finding.Kind
	flag             string // the agent's flag that names the account's password
	follows          string // what a fault means; empty: the keepers say so
}

// login is an account on one server. Without an address it stands for the account that was seen last.
type login struct {
	use
	address string
}

var (
	agentUse = use{finding.AgentLoginRefused, finding.AgentPrivileges, "--password-ref",
		"; the agent and its guard go on with their open connections, and a failover may fail"}
	backupUse = use{finding.BackupAccount, finding.BackupAccount, "--backup-password-ref", "; clones and full backups from this server fail"}
	cloneUse  = use{finding.DonorUnreachable, finding.DonorUnreachable, "--password-ref", ""}
	sourceUse = use{finding.SourceRefused, finding.SourceRefused, "--replication-password-ref", ""}
)

func (r *Rehearsal) tryAgent(ctx context.Context) ([]api.Finding, error) {
	access, err := r.cfg.Database.TryAgent(ctx)
	var replaced []api.Finding
	if err == nil && access.Complete() {
		replaced, err = r.tryGrantTables(ctx, access.User)
	}
	found, err := r.judge(agentUse, r.cfg.Address, access, err)
	return append(found, replaced...), err
}

// tryGrantTables checks the stored accounts, of which a login shows nothing until the server has read them.
func (r *Rehearsal) tryGrantTables(ctx context.Context, user string) ([]api.Finding, error) {
	if r.cfg.Accounts == nil {
		return nil, nil
	}
	replaced, err := r.cfg.Accounts.Replaced(ctx)
	if err != nil {
		return nil, err
	}
	if !replaced {
		return nil, r.compareAccounts(ctx)
	}
	f := finding.AccountsReplaced.New("the grant tables no longer have the account %s with its password, as after loading a dump of the database mysql; "+
		"the next restart or FLUSH PRIVILEGES locks out zero and every account that the dump lacks", user)
	if group := r.cfg.Scene().Grant.HostGroup; group != "" {
		f = f.With(finding.Zeroctl("repair", "accounts", group))
	}
	return []api.Finding{f}, nil
}

const (
	compareEvery = 6    // rehearsals
	maxUneven    = 1024 // users in a heartbeat
)

// compareAccounts looks for users whose accounts differ by host. Only the keepers know which of them use a proxy.
func (r *Rehearsal) compareAccounts(ctx context.Context) error {
	r.mu.Lock()
	due := time.Since(r.compared) >= compareEvery*cmp.Or(r.cfg.Every, drill.DefaultEvery)
	r.mu.Unlock()
	if !due {
		return nil
	}
	users, err := r.cfg.Accounts.UnevenUsers(ctx)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.uneven, r.compared = users[:min(len(users), maxUneven)], time.Now()
	return nil
}

func (r *Rehearsal) strict() bool { return r.cfg.Accounts != nil && r.cfg.Accounts.Strict() }

// tryDonor reaches a donor's agent, and its server too if clones have an account of their own.
func (r *Rehearsal) tryDonor(ctx context.Context, donor api.Peer) ([]api.Finding, error) {
	if err := r.Host.Donor(ctx, donor); err != nil || !r.strict() || r.cfg.Scene().flavor() != mysql.MySQL {
		return nil, err
	}
	source, err := convert.Source(api.Datasource{Address: donor.Address})
	if err != nil {
		return nil, err
	}
	access, err := r.cfg.Accounts.TryDonor(ctx, source)
	return r.judge(cloneUse, donor.Address, access, err)
}

func (r *Rehearsal) tryBackup(ctx context.Context) ([]api.Finding, error) {
	access, err := r.cfg.Database.TryBackup(ctx, r.Host.BackupUser, r.Host.BackupPassword)
	return r.judge(backupUse, r.cfg.Address, access, err)
}

func (r *Rehearsal) trySource(ctx context.Context, member api.Datasource) ([]api.Finding, error) {
	source, err := convert.Source(member)
	if err != nil {
		return nil, err
	}
	access, err := r.cfg.Database.TrySource(ctx, source)
	if err == nil && member.ServerID != "" && access.ServerID != member.ServerID {
		return nil, fmt.Errorf("another server answers there at %s, with server_id %s instead of %s: see to DNS or /etc/hosts on that host",
			member.Address, access.ServerID, member.ServerID)
	}
	return r.judge(sourceUse, member.Address, access, err)
}

// judge turns a test login at address into findings, with the SQL that mends the account. It returns an error if the
// failure says nothing about the account.
func (r *Rehearsal) judge(u use, address string, access mysql.Access, err error) ([]api.Finding, error) {
	host, refusal := r.host(u, address, access), mysql.RefusalOf(err)
	switch {
	case err == nil && access.Complete():
		return nil, nil
	case err != nil && refusal == mysql.RefusedNot:
		return nil, errors.New(mysql.Plain(err))
	}
	var commands []api.RemedyCommand
	flavor := r.cfg.Scene().flavor()
	run := func(before, after string) {
		if host != "" {
			commands = append(commands, finding.SQL(address, mysql.Unlogged(flavor, before+" '"+access.User+"'@'"+host+"'"+after)))
		}
	}
	if err == nil {
		lacks := slices.Clone(access.Lacks)
		if len(lacks) > 0 {
			run("GRANT "+strings.Join(lacks, ", ")+" ON *.* TO", "")
		}
		for _, table := range access.Unreadable {
			run("GRANT SELECT ON "+table+" TO", "")
			lacks = append(lacks, "SELECT on "+table)
		}
		f := u.lacking.New("the account %s lacks %s%s", access.User, strings.Join(lacks, ", "), u.follows)
		return []api.Finding{f.Advise("Grant that on this server, with sql_log_bin=0.").With(commands...)}, nil
	}
	remedy, clause := remedyOf(refusal, u.flag)
	if u == sourceUse && refusal == mysql.RefusedPassword { // the server gives both causes one error, and no command may lower a REQUIRE
		remedy += " If the account has REQUIRE SSL or REQUIRE X509 there, set up TLS or a client certificate for replication, or take that clause away."
	}
	if clause != "" {
		run("ALTER USER", " "+clause)
	}
	if u == agentUse && refusal == mysql.RefusedPassword && r.Host.EndLockout != "" {
		remedy += " The command needs no login, and may restart the server. After a loaded dump, `zeroctl repair accounts` comes next."
		commands = append(commands, api.RemedyCommand{On: address, Shell: r.Host.EndLockout})
	} else if refusal == mysql.RefusedPassword || refusal == mysql.RefusedExpired {
		commands = append(commands, r.reinit(flavor, address)...)
	}
	why := mysql.Plain(err)
	if refusal == mysql.RefusedExpired {
		why = "its password has expired" // the server's message advises a statement that would be logged
	}
	f := u.refused.New("the account %s cannot log in: %s%s", access.User, why, u.follows)
	return []api.Finding{f.Advise("%s", remedy).With(commands...)}, nil
}

// remedyOf returns what ends a refusal, and the clause of ALTER USER that does so, if one does.
func remedyOf(refusal mysql.Refusal, flag string) (remedy, clause string) {
	switch refusal {
	case mysql.RefusedSecret:
		return "Put the password back where that agent's " + flag + " points.", ""
	case mysql.RefusedLocked:
		return "Unlock the account on this server, with sql_log_bin=0.", "ACCOUNT UNLOCK"
	case mysql.RefusedExpired:
		return "Stop the password from expiring on this server, and set it again.", "PASSWORD EXPIRE NEVER"
	case mysql.RefusedBlocked:
		return "Correct the password that failed too often, and unlock the account on this server, with sql_log_bin=0.", "ACCOUNT UNLOCK"
	case mysql.RefusedLimit:
		return "Lift the account's limits on this server, with sql_log_bin=0.",
			"WITH MAX_QUERIES_PER_HOUR 0 MAX_UPDATES_PER_HOUR 0 MAX_CONNECTIONS_PER_HOUR 0 MAX_USER_CONNECTIONS 100000"
	case mysql.RefusedFull:
		return "Close idle connections on this server, or raise max_connections.", ""
	default:
		return "If the password was changed on purpose, put it where " + flag + " points. Otherwise restore zero's accounts on this server.", ""
	}
}

// host returns the host pattern of an account. A refused login does not learn it, so the last working login's is kept.
func (r *Rehearsal) host(u use, address string, access mysql.Access) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if access.Host != "" {
		r.hosts[login{u, address}], r.hosts[login{use: u}] = access.Host, access.Host
	}
	return r.hosts[login{u, address}]
}

// reinit returns the command that gives a server's accounts the passwords of its own agent. It needs the host patterns,
// because the defaults could admit more hosts than the operator chose.
func (r *Rehearsal) reinit(flavor mysql.Flavor, address string) []api.RemedyCommand {
	r.mu.Lock()
	defer r.mu.Unlock()
	agent, replication := r.hosts[login{use: agentUse}], cmp.Or(r.hosts[login{sourceUse, address}], r.hosts[login{use: sourceUse}])
	if agent == "" || replication == "" {
		return nil
	}
	init, client := "zeroagent init", "mariadb"
	if flavor == mysql.MySQL {
		init, client = "zeroagent init --flavor mysql", "mysql"
	}
	if r.strict() {
		init += " --strict-accounts"
	}
	return []api.RemedyCommand{{
		On:    address,
		Shell: init + " --print-sql --probe-user '' --agent-host '" + agent + "' --replication-host '" + replication + "' | " + client,
	}}
}
