package mysql

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
)

// accountCounters needs no privilege, and counts replicated statements too. Each flavor has only some of the names.
const accountCounters = `SHOW GLOBAL STATUS WHERE Variable_name IN ('Acl_users','Com_alter_user','Com_alter_user_default_role','Com_drop_role',
'Com_drop_user','Com_rename_user','Com_revoke','Com_revoke_all','Com_revoke_role','Com_revoke_roles','Com_set_password')`

// AccountChanges returns a text that changes when the server drops or alters an account, or revokes a privilege.
func (d Dialer) AccountChanges(ctx context.Context, address, user, password string) (string, error) {
	login, timeout := accountOf(User{Name: user, Password: password}), d.withDefaults().Timeout
	login.TLS = d.TLS
	nc, res, err := d.dial(ctx, address, login)
	if err != nil {
		return "", fmt.Errorf("ask %s for changes of accounts: %w", address, err)
	}
	b := backend.NewConn(nc, res, gate.Primary{Address: address}, timeout)
	defer b.Leave()
	rows, err := b.Query(accountCounters, 2, timeout)
	if err != nil {
		return "", fmt.Errorf("ask %s for changes of accounts: %w", address, err)
	}
	return fmt.Sprintf("%s", rows), nil
}
