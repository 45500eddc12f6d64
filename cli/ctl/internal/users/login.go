package users

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/sqlconn"
	"github.com/zerokeeper/zero/transport/wait"
)

// loginRefusals are the errors of a wrong password, host or database, and of a locked or missing account.
var loginRefusals = []uint16{1044, 1045, 1049, 1130, 1524, 1698, 3118, 4151}

// userResult says how to connect as a user, and whether that works.
type userResult struct {
	User      string       `json:"user"`
	HostGroup string       `json:"hostGroup"`
	Database  string       `json:"database,omitempty"`
	Password  string       `json:"password,omitempty"` // unless the operator gave it
	Proxies   []proxyLogin `json:"proxies"`

	Connect *connectionStrings `json:"connect,omitempty"`

	client string // the flavour's program
	err    error
}

type proxyLogin struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Works   bool   `json:"works"`
	Error   string `json:"error,omitempty"` // why the login failed, or was not tried

	refused, failed bool
}

func (r userResult) works() int {
	return slices.IndexFunc(r.Proxies, func(p proxyLogin) bool { return p.Works })
}

// refused reports whether the user is surely of no use.
func (r userResult) refused() bool {
	return r.works() < 0 && slices.ContainsFunc(r.Proxies, func(p proxyLogin) bool { return p.refused })
}

// logIn runs a statement on the primary through each connected proxy.
func (u *editor) logIn(ctx context.Context, c *conf.Config, user *conf.User, password string) userResult {
	r := userResult{User: u.name, HostGroup: u.group, Database: u.database, Proxies: []proxyLogin{}, client: "mariadb"}
	if g, ok := c.HostGroup(u.group); ok && g.Flavor == api.FlavorMySQL {
		r.client = "mysql"
	}
	proxies, version, err := u.awaitProxies(ctx)
	r.err = err
	if err != nil {
		return r
	}
	r.Connect = connectTo(entrances(u.serviceAddress(ctx, c), proxies), r.client, r.User, r.Database)
	if r.Connect != nil {
		r.Connect.Readers = readerEntrances(r.Connect.Addresses, proxies)
	}
	defer u.App.Printer.Progress("logging in through the proxies")()
	r.Proxies = lists.Map(proxies, func(p api.Proxy) proxyLogin { return proxyLogin{ID: p.ID, Address: p.Address} })
	var trying sync.WaitGroup
	for i, p := range proxies {
		switch l := &r.Proxies[i]; {
		case user.ServerOwned:
			l.Error = "not tried: only the clients have the password"
		case password == "":
			l.Error = "not tried: only the proxies have the password"
		case !p.Connected:
			l.Error = "not tried: the proxy is away, and gets the user when it is back"
		case p.ConfVersion != version:
			l.Error, l.failed = strings.TrimSpace("it has not applied version "+version+" "+p.ConfError), true
		default:
			trying.Go(func() { u.try(ctx, l, password) })
		}
	}
	trying.Wait()
	for i := range r.Proxies {
		switch l := &r.Proxies[i]; {
		case l.refused && user.Networks != "":
			l.Error, l.refused = l.Error+"; the user's networks may exclude this host", false
		case l.failed:
			r.err = exit.Unhealthyf("the login through proxy %s fails: %s", l.ID, l.Error)
		}
	}
	if r.err == nil && password != "" && r.works() < 0 {
		r.err = exit.Unhealthyf("user %s is configured, but no login through a proxy was possible from this host", u.name)
	}
	return r
}

// awaitProxies lists the cluster's proxies once the connected ones have the live version, or after --timeout.
func (u *editor) awaitProxies(ctx context.Context) (proxies []api.Proxy, version string, err error) {
	waiting, cancel := context.WithTimeout(ctx, u.App.Conn.Timeout)
	defer cancel()
	for {
		live, _, err := u.Live(ctx)
		if err != nil {
			return nil, "", err
		}
		proxies, err = connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Proxy, string, error) {
			var answer api.ProxyListAnswer
			err := u.App.Conn.Read(ctx, api.ProxyList, api.ProxyListRequest{Page: page}, &answer)
			return answer.Proxies, answer.Next, err
		})
		proxies = slices.DeleteFunc(proxies, func(p api.Proxy) bool {
			return p.Cluster != u.Cluster || p.Status == api.StatusUnreg || p.Accounts != ""
		})
		behind := slices.ContainsFunc(proxies, func(p api.Proxy) bool { return p.Connected && p.ConfVersion != live.ConfigID })
		if err != nil || !behind || !wait.Sleep(waiting, command.PollEvery) {
			return proxies, live.ConfigID, err
		}
	}
}

// try logs in until that works or is refused. A proxy out of this host's reach has not failed: it may serve only its own host.
func (u *editor) try(ctx context.Context, l *proxyLogin, password string) {
	ctx, cancel := context.WithTimeout(ctx, u.App.Conn.Timeout)
	defer cancel()
	c := sqlconn.Config(u.name, password, "", l.Address)
	c.DBName, c.TLSConfig, c.Timeout = u.database, "preferred", connection.NodeTimeout
	db, err := sqlconn.Open(c)
	if err != nil {
		l.Error, l.failed = err.Error(), true
		return
	}
	defer db.Close()
	for again := true; again; again = l.failed && !l.refused && wait.Sleep(ctx, command.PollEvery) {
		err := db.QueryRowContext(ctx, "SELECT CURRENT_USER()").Scan(new(string))
		answer, answered := errors.AsType[*mysql.MySQLError](err)
		switch dial, ok := errors.AsType[*net.OpError](err); {
		case err == nil:
			l.Works, l.Error, l.failed = true, "", false
		case l.failed && ctx.Err() != nil: // the error before says more
		case ok && dial.Op == "dial":
			l.Error, l.failed = "not reachable from this host: "+dial.Err.Error(), false
		default:
			l.Error, l.failed, l.refused = err.Error(), true, answered && slices.Contains(loginRefusals, answer.Number)
		}
	}
}

func (u *editor) show(r userResult, state string) error {
	return u.App.Printer.Answer(printer.Output{JSON: r, Err: r.err, Text: func(t *text.Writer) {
		t.Line("%s", state)
		if r.Password != "" {
			t.Line("password  %s", r.Password)
		}
		t.Table([]string{"PROXY", "ADDRESS", "LOGIN"}, lists.Map(r.Proxies, func(l proxyLogin) []any {
			if l.Works {
				return []any{l.ID, l.Address, text.Cell{Text: "works", Style: text.Good}}
			}
			return []any{l.ID, l.Address, l.Error}
		}))
		if r.Connect != nil && !r.refused() {
			r.Connect.show(t)
		}
	}})
}

// serviceAddress is empty at a restored site, because the address may lead to the original. The proxies' own are always right.
func (u *editor) serviceAddress(ctx context.Context, c *conf.Config) string {
	if c.ServiceAddress == "" {
		return ""
	}
	if g, err := lookup.Group(ctx, u.App, u.group); err != nil || g.Suspended {
		return ""
	}
	return c.ServiceAddress
}
