package mariadb

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const nativePlugin = "mysql_native_password"

// StoredPasswords implements core.PasswordFlavor.
func (*Server) StoredPasswords(ctx context.Context, c *core.Session, user string) (map[string][]string, error) {
	rows, err := c.Query(ctx, "read zero's accounts", "SELECT Host, Priv FROM mysql.global_priv WHERE User = ? AND Host <> ''", user)
	if err != nil {
		return nil, err
	}
	hashes := map[string][]string{}
	for _, row := range rows {
		host := row["Host"]
		var p globalPriv
		if err := json.Unmarshal([]byte(row["Priv"]), &p); err != nil {
			return nil, fmt.Errorf("mysql.global_priv of %s: %w", account{user, host}, err)
		}
		if len(p.Or) == 0 {
			p.Or = []login{p.login}
		}
		for _, way := range p.Or {
			way = cmp.Or(way, p.login)
			if way.Plugin != nativePlugin {
				return nil, core.OtherPlugin(user, host, way.Plugin, nativePlugin)
			}
			hashes[host] = append(hashes[host], way.Hash)
		}
	}
	return hashes, nil
}

// PasswordStatements implements core.PasswordFlavor. An account gets two passwords at most, because each further one costs a
// switch of the plugin, and Go's driver follows only one.
func (*Server) PasswordStatements(change core.PasswordChange, hashes []string) []string {
	next := nativeHash(change.Next)
	if slices.Contains(hashes, next) && (!change.Only || len(hashes) == 1) {
		return nil
	}
	using := func(hash string) string { return nativePlugin + " USING '" + strings.ReplaceAll(hash, "'", "''") + "'" }
	ways := using(next)
	if !change.Only {
		kept := max(slices.Index(hashes, nativeHash(change.InUse)), 0)
		ways = using(hashes[kept]) + " OR " + ways
	}
	return []string{takingHash("ALTER USER " + change.Account + " IDENTIFIED VIA " + ways)}
}

// Unfenced implements core.PasswordFlavor. read_only does not stop an administrator.
func (*Server) Unfenced(_ context.Context, _ *core.Session, write func() error) error { return write() }
