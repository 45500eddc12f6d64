package setup

import (
	"context"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// OwnsPasswords reports whether an agent's references name the files of WritePasswords.
func OwnsPasswords(agentRef, replicationRef string) bool {
	return agentRef == "${file:"+agentPasswordFile+"}" && replicationRef == "${file:"+replicationPasswordFile+"}"
}

// WritePasswords replaces this host's password files, each atomically.
func WritePasswords(ofAgent, ofReplication string) error {
	if err := durable.Write(agentPasswordFile, []byte(ofAgent+"\n"), 0o600); err != nil {
		return err
	}
	return durable.Write(replicationPasswordFile, []byte(ofReplication+"\n"), 0o600)
}

// admin returns the login to this host's server: the one that a clone has brought if that works, and otherwise the host's own.
func (r *record) admin(ctx context.Context) (dbserver.Admin, error) {
	login, err := mysql.InheritedAdmin(dataDir(api.RoleAgent))
	inherited := dbserver.Admin{Socket: r.Socket, User: login.User, Password: login.Password}
	if err == nil && login.User != "" && inherited.Exec(ctx) == nil {
		return inherited, nil
	}
	own := dbserver.Admin{Socket: r.Socket, User: r.AdminUser}
	if r.AdminPassword == "" {
		return own, nil
	}
	ref := daemon.NewSecret(r.AdminPassword)
	password, err := ref.Resolve(false)
	own.Password = password.Reveal()
	return own, err
}
