package survey

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/accounts"
)

// Remark is one result.
type Remark struct {
	Stops   bool     // it is an obstacle
	ForHost bool     // it ends if the servers see each client's address
	Text    string   // ends with the remedy
	Names   []string // all that it is about; the text has only the first
}

// Server is the server to survey, and the way in of its data.
type Server struct {
	Query func(ctx context.Context, statement string) (rows [][]string, _ error)
	MySQL bool
	Dump  bool // its data is copied through SQL

	Proxies  []netip.Addr // as far as they are known
	ProxyTLS bool
	// Ignores reports whether a user is no application's. It may be nil.
	Ignores func(user string) bool
}

// about returns one remark with the names in place of %s, or none without names.
func about(names []string, stops bool, format string) []Remark {
	const most = 12
	if len(names) == 0 {
		return nil
	}
	some := strings.Join(names[:min(len(names), most)], ", ")
	if len(names) > most {
		some += fmt.Sprintf(" and %d more", len(names)-most)
	}
	return []Remark{{Stops: stops, Text: fmt.Sprintf(format, some), Names: names}}
}

// Accounts names the accounts that cannot log in through a proxy, and the definers that do not exist.
func (s Server) Accounts(ctx context.Context) (found []Remark, _ error) {
	rows, err := s.Query(ctx, accounts.Query(!s.MySQL))
	if err != nil {
		return nil, err
	}
	list, err := accounts.Parse(rows)
	if err != nil {
		return nil, err
	}
	var proxies []accounts.Origin
	for _, ip := range s.Proxies {
		proxies = append(proxies, accounts.Origin{Addr: ip})
	}
	for _, r := range list.Obstacles(proxies, s.ProxyTLS) {
		if s.Ignores == nil || !s.Ignores(r.Account.User) {
			found = append(found, Remark{ForHost: r.ForHost(), Text: r.Error(), Names: []string{r.Account.String()}})
		}
	}
	orphans, err := s.withoutDefiner(ctx)
	return append(found, about(orphans, false, "the definers of %s do not exist, so those fail with error 1449 after the move as they do now: create the accounts, or drop the objects")...), err
}

func (s Server) withoutDefiner(ctx context.Context) (names []string, _ error) {
	known, err := s.Query(ctx, "SELECT CONCAT(User, '@', Host) FROM mysql.user")
	if err != nil {
		return nil, err
	}
	exists := map[string]bool{}
	for _, account := range known {
		exists[account[0]] = true
	}
	for table, prefix := range map[string]string{"VIEWS": "TABLE", "ROUTINES": "ROUTINE", "TRIGGERS": "TRIGGER", "EVENTS": "EVENT"} {
		objects, err := s.Query(ctx, fmt.Sprintf("SELECT CONCAT(%[1]s_SCHEMA, '.', %[1]s_NAME), DEFINER FROM information_schema.%s WHERE %[1]s_SCHEMA%[3]s", prefix, table, notSystem))
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			if !exists[o[1]] && !exists[o[1]+"@"] && o[1] != "" { // a role has no host
				names = append(names, o[0]+" ("+o[1]+")")
			}
		}
	}
	slices.Sort(names)
	return names, nil
}
