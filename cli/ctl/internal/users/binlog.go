package users

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// addReadBinlog is a last step of user add. The key comes first, so that a refused edit leaves no privilege behind.
func (u *editor) addReadBinlog(ctx context.Context, user conf.User) error {
	if _, err := u.Apply(ctx, "user add "+u.name+" --read-binlog", confedit.AllowBinlog(u.name)); err != nil || u.standby {
		return err
	}
	request := api.AccountRequest{Action: api.AccountBinlog, HostGroup: user.HostGroup, User: user.BackendUser}
	err := u.App.Conn.Write(ctx, configs.PushWait, api.AccountChange, request, new(api.AccountAnswer))
	if err == nil {
		return nil
	}
	err = fmt.Errorf("the account %s needs REPLICATION SLAVE and REPLICATION CLIENT on *.*: grant them on the primary, because its agent could not (%w)", user.BackendUser, err)
	if !u.existing && u.proxyRef == "" {
		return err
	}
	u.App.Printer.Warn("%v", err) // the primary need not have an agent
	return nil
}
