package users

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
)

// Declared is the application's user, as the secrets of a fleet of containers give it.
type Declared struct {
	Cluster, Group           string
	Name, Password, Database string
	Replay                   bool // false leaves replay as it is
}

// Apply runs "user add" for d. It reports false, without an error, if it leaves the user as an operator has edited it,
// and at a standby, whose accounts are its source's.
func (d Declared) Apply(ctx context.Context, a *app.App) (applied bool, err error) {
	streams := a.Streams
	streams.In = strings.NewReader(d.Password)
	u := &editor{
		Editor: configs.Editor{App: a.Redirected(streams, a.Printer.Format)},
		name:   d.Name, group: d.Group, database: d.Database, host: "%", stdin: true, replay: d.Replay,
	}
	u.Cluster = d.Cluster
	_, c, err := u.Live(ctx)
	if err != nil {
		return false, err
	}
	if err := u.readRole(ctx); err != nil || u.standby {
		return false, err
	}
	if user, known := c.User(u.name); known {
		first, firstErr := u.stored(ctx, user.Password)
		second, secondErr := u.stored(ctx, user.SecondPassword)
		switch {
		case firstErr != nil || secondErr != nil:
			return false, cmp.Or(firstErr, secondErr)
		case first != "" && d.Password != first && d.Password != second:
			return false, exit.BadInputf("user %s has another password than the application's secret: put the one that `zeroctl user add %[1]s` prints there", u.name)
		case d.Password != first || user.Networks != "": // an operator's edits, with which a login from here may fail
			return false, nil
		}
		u.replay = d.Replay && !user.Replay
	} else if err := u.takeOver(ctx, d.Password); err != nil {
		return false, err
	}
	err = u.add(ctx, c)
	return err == nil, err
}

// takeOver gives the declared password to an account that came with the data, as from another fleet's backup.
func (u *editor) takeOver(ctx context.Context, password string) error {
	var account api.AccountAnswer
	err := u.App.Conn.Read(ctx, api.AccountShow, api.AccountRequest{HostGroup: u.group, User: u.name}, &account)
	if err != nil || len(account.Hosts) == 0 {
		return err
	}
	if _, err := u.change(ctx, api.AccountRequest{Action: api.AccountPassword, Password: password}); err != nil {
		return err
	}
	if !slices.Contains(account.Hosts, u.host) { // it is bound to the former site's addresses
		_, err = u.change(ctx, api.AccountRequest{Action: api.AccountCreate, Host: u.host, Database: u.database, Password: password})
	}
	return err
}
