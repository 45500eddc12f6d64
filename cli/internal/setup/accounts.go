package setup

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
)

// Installed reports whether zeroctl setup or join has installed the agent with that data directory.
func Installed(agentDir string) bool { return agentDir == AgentDir() && exists(recordFile) }

// AgentDir is the data directory that setup and join give an agent.
func AgentDir() string { return dataDir(api.RoleAgent) }

// RestoreAccounts gives this host's server zero's accounts again, outside the binary log. It needs no login to the server.
func (s Session) RestoreAccounts(ctx context.Context, o Options) (Result, error) {
	if err := checkSystem(); err != nil {
		return Result{}, err
	}
	r, err := readRecord()
	if err != nil {
		return Result{}, err
	}
	if r == nil || r.Server == nil || !r.did(stepLast) || r.Leaving != nil {
		return Result{}, refuse("this host has no server that `zeroctl setup` or `zeroctl join` has installed: see docs/start/migrating.md#after-the-lock-out for other hosts")
	}
	r.takeLogin(o)
	h := s.on(r)
	defer h.fleet.close()
	steps, err := h.restoreSteps(ctx)
	if err != nil {
		return Result{}, refuse("%w", err)
	}
	h.result.next("When no server refuses its agent any more, run `zeroctl repair accounts %s`.", h.Group)
	if agreed, err := h.propose(ctx, &h.result, h.title(), goOn, steps); !agreed {
		return h.result, err
	}
	return h.result, h.perform(ctx, steps)
}

func (h *host) restoreSteps(ctx context.Context) (steps []step, _ error) {
	admin, err := h.admin(ctx)
	if err != nil {
		return nil, fmt.Errorf("--dba-password-ref: %w", err)
	}
	passwords, err := h.passwordsInUse(ctx)
	if err != nil {
		return nil, err
	}
	lockedOut, err := admin.LockedOut(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: check that %s runs", err, h.Unit)
	}
	if lockedOut {
		login := "the password of " + h.AdminPassword
		if admin.Password == "" {
			login = "the login of the system's root over the socket"
		}
		text := fmt.Sprintf("Restart %s with an init_file that gives %s@localhost all privileges and %s, because the server refuses that account.", h.Unit, admin.User, login)
		steps = append(steps, step{stepRestart, text, func(ctx context.Context) error { return h.resetAdmin(ctx, admin) }})
	} else if h.stillActive(ctx, passwords.Agent) {
		return nil, fmt.Errorf("the server still enforces its former accounts, and `zeroctl repair accounts %s` keeps them all", h.Group)
	}
	return append(steps, step{"accounts", "Create zero's accounts with their present passwords, outside the binary log.", func(ctx context.Context) error {
		return errors.Join(h.Server.RemoveReset(), h.Server.RestoreAccounts(ctx, admin, passwords)) // a killed run leaves the reset
	}}), nil
}

// stillActive reports whether the server is known to have zero's accounts in its memory only.
func (h *host) stillActive(ctx context.Context, password string) bool {
	db, err := mysql.New(mysql.Config{Address: h.Server.Address(), Socket: h.Socket, User: dbserver.AgentUser, Password: func() (string, error) { return password, nil }})
	if err != nil {
		return false
	}
	defer db.Close() // nothing was written
	replaced, err := mysql.AccountsOf(db).Replaced(ctx)
	return replaced && err == nil
}

// passwordsInUse reads the agent's from its files, because an operator may have changed them since the keepers stored them.
func (h *host) passwordsInUse(ctx context.Context) (p dbserver.Passwords, _ error) {
	for file, password := range map[string]*string{agentPasswordFile: &p.Agent, replicationPasswordFile: &p.Replication} {
		ref := daemon.NewSecret("${file:" + file + "}")
		secret, err := ref.Resolve(false)
		if err != nil {
			return p, err
		}
		*password = secret.Reveal()
	}
	var probe api.Secret
	if err := h.fleet.read(ctx, api.SecretGet, api.SecretRequest{Name: api.ProbeSecret}, &probe); err != nil {
		return p, fmt.Errorf("fetch the password of %s from the keepers: %w", dbserver.ProbeUser, err)
	}
	p.Probe = probe.Value
	return p, nil
}

// resetAdmin restarts the server so that its administrator can log in.
func (h *host) resetAdmin(ctx context.Context, admin dbserver.Admin) (err error) {
	defer func() { err = errors.Join(err, h.Server.RemoveReset()) }()
	if err := h.Server.WriteReset(admin); err != nil {
		return err
	}
	if err := systemctl(ctx, "restart", h.Unit); err != nil {
		return err
	}
	_, _, err = h.running(ctx)
	return err
}
