package lookup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/naming"
)

// ServerHelp is the text of "zeroctl help servers".
const ServerHelp = `Wherever a command wants a database server, give any of these:

  db2            its name: that of its agent, as "zeroctl status" prints it
  10.0.1.2:3306  its address, as in the configuration
  10.0.1.2       its host, if only one server runs there
  1              its index in the host group
  orders/1       the same, for a command that names no host group

A push can renumber the indexes, so prefer names and addresses in scripts.`

// Server is a datasource with the names by which an operator knows it.
type Server struct {
	Group, Name, Address string
	index                int
	primary              bool
}

func (s Server) String() string {
	if s.Name == "" {
		return s.Address
	}
	return s.Name + " (" + s.Address + ")"
}

// runsOn reports whether host is the host of the server's address, or the first label of that host's name.
func (s Server) runsOn(host string) bool {
	own, _, err := net.SplitHostPort(s.Address)
	if err != nil {
		return false
	}
	label, _, _ := strings.Cut(own, ".")
	_, noIP := netip.ParseAddr(own)
	return strings.EqualFold(own, host) || noIP != nil && strings.EqualFold(label, host)
}

// Servers lists the servers of a host group, or of all groups.
func Servers(ctx context.Context, a *app.App, group string) ([]Server, error) {
	groups, err := Groups(ctx, a, group)
	if err != nil {
		return nil, err
	}
	if group != "" && len(groups) == 0 {
		return nil, NoSuchGroup(group)
	}
	agents, err := Agents(ctx, a)
	if err != nil {
		return nil, err
	}
	var list []Server
	agentOf := AgentsByAddress(agents)
	for _, g := range groups {
		for _, d := range g.Datasources {
			list = append(list, Server{Group: g.Name, Name: agentOf[d.Address].ID, Address: d.Address, index: d.Index, primary: d.Address == g.Primary})
		}
	}
	return list, nil
}

// FindServer returns the one server that an operator's word means. group may be empty.
func FindServer(ctx context.Context, a *app.App, group, word string) (Server, error) {
	if named, rest, ok := strings.Cut(word, "/"); ok && named != "" && (group == "" || group == named) {
		group, word = named, rest
	}
	list, err := Servers(ctx, a, group)
	if err != nil {
		return Server{}, err
	}
	index, notIndex := strconv.Atoi(word)
	for _, means := range []func(Server) bool{
		func(s Server) bool { return notIndex == nil && s.index == index },
		func(s Server) bool { return strings.EqualFold(s.Address, word) },
		func(s Server) bool { return word != "" && s.Name == word },
		func(s Server) bool { return s.runsOn(word) },
	} {
		switch found := slices.DeleteFunc(slices.Clone(list), func(s Server) bool { return !means(s) }); {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			return Server{}, exit.BadInputf("%q fits %d servers; give one address or GROUP/INDEX: %s", word, len(found), serverList(found))
		}
	}
	if group == "" {
		return Server{}, api.Errorf(api.KeyMissing, "no server is called %q; `zeroctl status` shows %s", word, cmp.Or(serverList(list), "none"))
	}
	return Server{}, api.Errorf(api.KeyMissing, "host group %s has no server %q; it has %s", group, word, serverList(list))
}

// serverList names servers in an error.
func serverList(list []Server) string {
	const most = 8
	out := lists.Map(list[:min(len(list), most)], func(s Server) string { return fmt.Sprintf("%s/%d = %s", s.Group, s.index, s) })
	if len(list) > most {
		out = append(out, "…")
	}
	return strings.Join(out, ", ")
}

// ServerAddress replaces an operator's word for a server with its address. An empty word stays, and so does an address:
// the keepers judge it, because it may have left the configuration.
func ServerAddress(ctx context.Context, a *app.App, group string, word *string) error {
	if *word == "" || connection.CheckAddress(*word) == nil && !strings.Contains(*word, "/") {
		return nil
	}
	s, err := FindServer(ctx, a, group, *word)
	if err == nil {
		*word = s.Address
		return nil
	}
	if exit.APICode(err) == api.KeyMissing && findOutside(ctx, a, word) {
		return nil
	}
	return err
}

// findOutside is ServerAddress for the name of an agent whose server is in no host group. It reports whether there is one.
func findOutside(ctx context.Context, a *app.App, word *string) bool {
	agents, errAgents := Agents(ctx, a)
	configured, errServers := Servers(ctx, a, "")
	if errAgents != nil || errServers != nil {
		return false
	}
	for address, name := range naming.New(agents, nil) {
		if name == *word && !slices.ContainsFunc(configured, func(s Server) bool { return s.Address == address }) {
			*word = address
			return true
		}
	}
	return false
}

// AddressOrName is ServerAddress for a place that takes any host:port. It leaves a mistyped address to the caller.
func AddressOrName(ctx context.Context, a *app.App, word *string) error {
	if _, notIP := netip.ParseAddr(*word); notIP == nil || strings.Contains(*word, ":") {
		return nil
	}
	if err := ServerAddress(ctx, a, "", word); err != nil {
		return exit.BadInputf("want host:port or a server's name: %v", err)
	}
	return nil
}

// ServerIndex returns the index that the value of a flag means. The keepers judge a number.
func ServerIndex(ctx context.Context, a *app.App, group, flag, word string) (int, error) {
	switch index, err := strconv.Atoi(word); {
	case word == "" || err == nil && index < 0:
		return 0, exit.Usagef("--%s %q: want the name, address or index of a server", flag, word)
	case err == nil:
		return index, nil
	}
	s, err := FindServer(ctx, a, group, word)
	if err != nil {
		return 0, fmt.Errorf("--%s: %w", flag, err)
	}
	if flag == "to" && s.primary {
		return 0, api.Errorf(api.InvalidSwitch, "--to: %s is the primary of %s already", s, group)
	}
	return s.index, nil
}
