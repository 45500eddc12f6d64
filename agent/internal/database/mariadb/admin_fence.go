package mariadb

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// MariaDB has no super_read_only. A replica's administrators therefore hold READ_ONLY ADMIN only through accounts.RepairRole,
// which a session must take on purpose.

// adminsQuery gives up at once behind a lock, because it is repeated.
const adminsQuery = `SET STATEMENT lock_wait_timeout=0 FOR SELECT g.User, g.Host, g.Priv, m.Role FROM mysql.global_priv g
LEFT JOIN mysql.roles_mapping m ON m.User = g.User AND m.Host = g.Host AND m.Role = '` + accounts.RepairRole + `'
WHERE m.Role IS NOT NULL OR g.User IN (?%s) ORDER BY 1, 2`

// admins is what the grant tables say about the administrators.
type admins struct {
	holders []account // have READ_ONLY ADMIN themselves
	members []account // have accounts.RepairRole
	role    bool      // it exists
}

func (c *session) admins(ctx context.Context, cfg core.Config, dba string) (a admins, _ error) {
	v, err := c.Version(ctx)
	if err != nil {
		return a, err
	}
	users := append([]string{dba}, cfg.AdminUsers...)
	args := []any{accounts.RepairRole, packageAccount.user}
	for _, user := range users {
		args = append(args, user)
	}
	rows, err := c.Query(ctx, "read the administrators' accounts", fmt.Sprintf(adminsQuery, strings.Repeat(", ?", len(args)-1)), args...)
	for _, r := range rows {
		name := account{r["User"], r["Host"]}
		var p globalPriv
		if err := json.Unmarshal([]byte(r["Priv"]), &p); err != nil {
			return a, fmt.Errorf("mysql.global_priv of %s: %w", name, err)
		}
		if p.IsRole {
			a.role = a.role || name.user == accounts.RepairRole
			continue
		}
		if r["Role"] != "" {
			a.members = append(a.members, name)
		}
		administers := name.user != cfg.User && (slices.Contains(users, name.user) || name == packageAccount)
		if administers && p.writes(v) && !superWrites(v) { // where SUPER writes, the REVOKE would stop nobody
			a.holders = append(a.holders, name)
		}
	}
	return a, err
}

// AdminsAre reports whether FenceAdmins, or without fenced UnfenceAdmins, has nothing to do. It uses the agent's own account.
func (s *Server) AdminsAre(ctx context.Context, dba string, fenced bool) (bool, error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return false, err
	}
	defer c.Close()
	a, err := c.admins(ctx, s.Cfg, dba)
	if fenced {
		return len(a.holders) == 0, err
	}
	return !a.role && len(a.members) == 0, err
}

// asAdmin runs work outside the binary log. It is no operation under the change lock, so no switch waits for it.
func (s *Server) asAdmin(ctx context.Context, dba core.DBA, work func(*session) error) error {
	admin, err := dba.Open(ctx, s.Server)
	if err != nil {
		return err
	}
	defer admin.End()
	if err := admin.Exec(ctx, "leave the binary log out", "SET SESSION sql_log_bin=0, lock_wait_timeout=1, sql_mode='NO_AUTO_CREATE_USER,NO_BACKSLASH_ESCAPES'"); err != nil {
		return err
	}
	return work(s.wrap(admin.Session))
}

// FenceAdmins moves the administrators' READ_ONLY ADMIN into accounts.RepairRole. Open sessions keep the privilege. Each account
// gets the role before it loses the privilege, so a crash or a backup between two statements loses no right.
func (s *Server) FenceAdmins(ctx context.Context, dba core.DBA) error {
	return s.asAdmin(ctx, dba, func(c *session) error {
		const what = "move READ_ONLY ADMIN into the role " + accounts.RepairRole
		user, err := c.Value(ctx, what, "SELECT CURRENT_USER()")
		if err != nil {
			return err
		}
		isSelf := func(a account) bool { return a.user+"@"+a.host == user }
		a, err := c.admins(ctx, s.Cfg, dba.User)
		if err != nil || len(a.holders) == 0 {
			return err
		}
		var statements []string
		switch {
		case a.role && slices.ContainsFunc(a.members, isSelf):
		case slices.ContainsFunc(a.holders, isSelf): // only a member can grant the role, so the role begins anew
			statements = []string{accounts.DropRepairRole, "CREATE ROLE " + accounts.RepairRole}
			a.holders = append(a.holders, a.members...)
		default:
			return fmt.Errorf("%s: %s needs that privilege itself, and not through a role: grant it, or choose another --dba-user", what, user)
		}
		var names []string
		for _, holder := range a.holders {
			names = append(names, sqlquote.Name(holder.user)+"@"+sqlquote.Name(holder.host))
		}
		slices.Sort(names)
		list := strings.Join(slices.Compact(names), ", ")
		for _, statement := range append(statements, "GRANT READ_ONLY ADMIN ON *.* TO "+accounts.RepairRole,
			"GRANT "+accounts.RepairRole+" TO "+list+" WITH ADMIN OPTION", "REVOKE READ_ONLY ADMIN ON *.* FROM "+list) {
			if err := c.Exec(ctx, what, statement); err != nil {
				return err
			}
		}
		return nil
	})
}

// UnfenceAdmins undoes FenceAdmins.
func (s *Server) UnfenceAdmins(ctx context.Context, dba core.DBA) error {
	return s.asAdmin(ctx, dba, func(c *session) error {
		return c.Exec(ctx, "give READ_ONLY ADMIN back to the administrators", accounts.DropRepairRole)
	})
}
