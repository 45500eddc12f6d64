package core

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// ofSite reports whether a request creates or drops the other site's account. It is the only account of zero's that replicates.
func ofSite(r api.AccountRequest) bool {
	return site.IsUser(r.User) && r.Database == "" && (r.Action == api.AccountCreate || r.Action == api.AccountDrop)
}

// completeSite lets the other site follow and dump this one. The account may have come with the data, with another password.
func (c accountChange) completeSite(ctx context.Context, account string, existed bool) error {
	if existed { // a password history refuses a new account's password the second time
		if err := c.setPassword(ctx, account); err != nil {
			return err
		}
	}
	if err := c.write(ctx, "set the connection limit of "+account, "ALTER USER "+account+OwnLimit); err != nil {
		return err
	}
	return c.write(ctx, "let "+account+" read the data and the binary log",
		"GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT, SHOW VIEW, TRIGGER, EVENT, PROCESS ON *.* TO "+account)
}
