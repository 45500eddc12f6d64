package ctl

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// serverHelp is the text of "zeroctl help servers".
const serverHelp = `Wherever a command wants a database server, give any of these:

  db2            its name: that of its agent, as "zeroctl status" prints it
  10.0.1.2:3306  its address, as in the configuration
  10.0.1.2       its host, if only one server runs there
  1              its index in the host group
  orders/1       the same, for a command that names no host group

A push can renumber the indexes, so prefer names and addresses in scripts.`

// dbServer is a datasource with the names by which an operator knows it.
type dbServer struct {
	group, name, address string
	index                int
	primary              bool
}

func (s dbServer) String() string {
	if s.name == "" {
		return s.address
	}
	return s.name + " (" + s.address + ")"
}

// runsOn reports whether host is the host of the server's address, or the first label of that host's name.
func (s dbServer) runsOn(host string) bool {
	own, _, err := net.SplitHostPort(s.address)
	if err != nil {
		return false
	}
	label, _, _ := strings.Cut(own, ".")
	_, noIP := netip.ParseAddr(own)
	return strings.EqualFold(own, host) || noIP != nil && strings.EqualFold(label, host)
}

// agentsByAddress finds the agent of a datasource.
func agentsByAddress(agents []api.Agent) map[string]api.Agent {
	out := make(map[string]api.Agent, len(agents))
	for _, g := range agents {
		out[g.Address] = g
	}
	return out
}

func noSuchGroup(name string) error {
	return api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", name)
}

// dbServers lists the servers of a host group, or of all groups.
func (a *app) dbServers(ctx context.Context, group string) ([]dbServer, error) {
	groups, err := a.groups(ctx, group)
	if err != nil {
		return nil, err
	}
	if group != "" && len(groups) == 0 {
		return nil, noSuchGroup(group)
	}
	agents, err := a.agents(ctx)
	if err != nil {
		return nil, err
	}
	var list []dbServer
	agentOf := agentsByAddress(agents)
	for _, g := range groups {
		for _, d := range g.Datasources {
			list = append(list, dbServer{group: g.Name, name: agentOf[d.Address].ID, address: d.Address, index: d.Index, primary: d.Address == g.Primary})
		}
	}
	return list, nil
}

// findServer returns the one server that an operator's word means. group may be empty.
func (a *app) findServer(ctx context.Context, group, word string) (dbServer, error) {
	if named, rest, ok := strings.Cut(word, "/"); ok && named != "" && (group == "" || group == named) {
		group, word = named, rest
	}
	list, err := a.dbServers(ctx, group)
	if err != nil {
		return dbServer{}, err
	}
	index, notIndex := strconv.Atoi(word)
	for _, means := range []func(dbServer) bool{
		func(s dbServer) bool { return notIndex == nil && s.index == index },
		func(s dbServer) bool { return strings.EqualFold(s.address, word) },
		func(s dbServer) bool { return word != "" && s.name == word },
		func(s dbServer) bool { return s.runsOn(word) },
	} {
		switch found := slices.DeleteFunc(slices.Clone(list), func(s dbServer) bool { return !means(s) }); {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			return dbServer{}, badInput("%q fits %d servers; give one address or GROUP/INDEX: %s", word, len(found), serverList(found))
		}
	}
	if group == "" {
		return dbServer{}, api.Errorf(api.KeyMissing, "no server is called %q: `zeroctl status` shows them", word)
	}
	return dbServer{}, api.Errorf(api.KeyMissing, "host group %s has no server %q; it has %s", group, word, serverList(list))
}

// serverList names servers in an error.
func serverList(list []dbServer) string {
	const most = 8
	out := each(list[:min(len(list), most)], func(s dbServer) string { return fmt.Sprintf("%s/%d = %s", s.group, s.index, s) })
	if len(list) > most {
		out = append(out, "…")
	}
	return strings.Join(out, ", ")
}

// serverAddress replaces an operator's word for a server with its address. An empty word stays, and so does an address:
// the keepers judge it, because it may have left the configuration.
func (a *app) serverAddress(ctx context.Context, group string, word *string) error {
	if *word == "" || checkAddress(*word) == nil && !strings.Contains(*word, "/") {
		return nil
	}
	s, err := a.findServer(ctx, group, *word)
	if err == nil {
		*word = s.address
	}
	return err
}

// serverIndex returns the index that the value of a flag means. The keepers judge a number.
func (a *app) serverIndex(ctx context.Context, group, flag, word string) (int, error) {
	switch index, err := strconv.Atoi(word); {
	case word == "" || err == nil && index < 0:
		return 0, usage("--%s %q: want the name, address or index of a server", flag, word)
	case err == nil:
		return index, nil
	}
	s, err := a.findServer(ctx, group, word)
	if err != nil {
		return 0, fmt.Errorf("--%s: %w", flag, err)
	}
	if flag == "to" && s.primary {
		return 0, api.Errorf(api.InvalidSwitch, "--to: %s is the primary of %s already", s, group)
	}
	return s.index, nil
}

// completeServer lets a shell complete a flag with the servers of the command's host group.
func (a *app) completeServer(cmd *cobra.Command, flag string) {
	// Registration fails only for an unknown flag.
	_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		group := ""
		if f := cmd.Flags().Lookup("group"); len(args) > 0 {
			group = args[0]
		} else if f != nil {
			group = f.Value.String()
		}
		return a.candidates(cmd, func(ctx context.Context) ([]string, error) {
			list, err := a.dbServers(ctx, group)
			return each(list, func(s dbServer) string { return cmp.Or(s.name, s.address) + "\t" + s.address }), err
		})
	})
}
