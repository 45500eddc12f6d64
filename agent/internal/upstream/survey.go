package upstream

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/sqlconn"
	"github.com/zerokeeper/zero/transport/survey"
)

// surveyTimeout is added to an inspection's, because the dictionary of a large server takes long to read.
const surveyTimeout = 30 * time.Second

// survey adds all that a dump would meet in the source's tables and accounts. It is the last step, because its timeout ends the session.
func (i *inspection) survey(ctx context.Context) error {
	order := i.order.Survey
	if order == nil || !order.Dump {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	server := survey.Server{
		Query: i.source.table, MySQL: i.flavor == mysql.MySQL, Dump: true, Proxies: addressesOf(ctx, order.Proxies), ProxyTLS: true,
		Ignores: func(user string) bool {
			return user == i.order.Source.User || strings.Contains(ForeignUsers, "'"+user+"'")
		},
	}
	if err := i.checkDump(ctx, i.order.Source); err != nil {
		i.obstacle("cannot be copied: %v", err)
	}
	for _, look := range []func(context.Context) ([]survey.Remark, error){server.Tables, server.Accounts} {
		found, err := look(ctx)
		switch {
		case err != nil && ctx.Err() != nil:
			i.warn("has too many tables for a preflight check within %s, so only the copy itself will find their obstacles", surveyTimeout)
			return nil
		case err != nil && errNumber(err) == 0:
			return err
		case err != nil:
			i.obstacle("cannot be checked (%s): grant %s SELECT and SHOW VIEW ON *.*", mysql.Plain(err), i.order.Source.User)
		}
		for _, r := range found {
			switch {
			case r.Stops:
				i.Obstacles = append(i.Obstacles, r.Text)
			case len(i.Warnings) < maxListed && !(r.ForHost && order.ClientAddress):
				i.Warnings = append(i.Warnings, r.Text)
			}
		}
	}
	return nil
}

// addressesOf leaves out the proxies whose names do not resolve now.
func addressesOf(ctx context.Context, proxies []string) (list []netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var hosts []string
	for _, address := range proxies {
		host, _, _ := net.SplitHostPort(address) // the keepers have checked it
		hosts = append(hosts, host)
	}
	resolved, _ := resolve.List(ctx, hosts)
	for text := range strings.SplitSeq(resolved, ",") {
		if ip, err := netip.ParseAddr(text); err == nil && !ip.IsLoopback() {
			list = append(list, ip)
		}
	}
	return list
}

// table is survey.Server.Query.
func (c *Conn) table(ctx context.Context, statement string) ([][]string, error) {
	if _, err := c.ExecContext(ctx, "SET sql_mode = '', "+sqlconn.NoLimits); err != nil {
		return nil, err
	}
	return sqlconn.Table(ctx, c.Conn, statement)
}
