package core

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
)

// readers finds replicas by their connections, for an account that may not list them. A connection shows only the
// replica's host, so the primary's port is assumed at first.
func (c *Session) readers(ctx context.Context, primary string) (found []Member, dumps []string, err error) {
	now, err := c.Clients(ctx, ClientsQuery)
	if err != nil {
		return nil, nil, err
	}
	found, dumps = readersOf(now, primary)
	return found, dumps, nil
}

func readersOf(now []Client, primary string) (found []Member, dumps []string) {
	_, port, err := net.SplitHostPort(primary)
	if err != nil {
		return nil, nil // Discover has validated the address
	}
	for _, p := range now {
		if !strings.HasPrefix(p.Command, "Binlog Dump") {
			continue
		}
		dumps = append(dumps, p.Host)
		host, _, err := net.SplitHostPort(p.Host)
		if err != nil {
			found = append(found, Member{guessed: true}) // not TCP; examine reports the remedy
			continue
		}
		address := net.JoinHostPort(host, port)
		if !slices.ContainsFunc(found, func(m Member) bool { return m.Address == address }) {
			found = append(found, Member{Address: address, guessed: true})
		}
	}
	return found, dumps
}

// introduce replaces a replica's guessed address and id with the values that the replica reports.
func (c *Session) introduce(ctx context.Context, m *Member) error {
	rows, err := c.Query(ctx, "ask for its own address", "SELECT @@report_host AS host, @@report_port AS port")
	if err != nil {
		return err
	}
	m.ServerID = m.State.ServerID
	if len(rows) == 1 && rows[0]["host"] != "" {
		m.Address = net.JoinHostPort(rows[0]["host"], strconv.FormatUint(rows[0].Uint("port"), 10))
		m.State.Address = m.Address
	}
	return nil
}
