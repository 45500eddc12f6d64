package core

import (
	"maps"
	"net/netip"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/lostproxies"
)

func TestLinksOfSessions(t *testing.T) {
	links := map[netip.AddrPort]lostproxies.Link{}
	for _, peer := range []string{"10.0.0.1:1", "[fd00::1]:2", "10.0.0.1:3", "10.0.0.1:4"} {
		links[netip.MustParseAddrPort(peer)] = lostproxies.Link{}
	}
	var clients []Client
	for id, host := range []string{"10.0.0.1:1", "fd00::1:2", "::ffff:10.0.0.1:3", "10.0.0.1:4", "10.0.0.1:4", "10.0.0.2:1", "10.0.0.1:5", "localhost", ""} {
		clients = append(clients, Client{ID: uint64(id), Host: host})
	}
	if got := slices.Sorted(maps.Keys(linksOf(t.Context(), clients, links, nil))); !slices.Equal(got, []uint64{0, 1, 2}) {
		t.Errorf("the sessions %v have links", got)
	}
}

// With a PROXY header a session shows its client's address, and the port of its proxy's connection.
func TestLinksOfSessionsBehindAHeader(t *testing.T) {
	var marked lostproxies.Link
	marked.Marked = true
	links := map[netip.AddrPort]lostproxies.Link{
		netip.MustParseAddrPort("10.0.0.1:1"): marked,
		netip.MustParseAddrPort("10.0.0.1:2"): marked, // another host has connected from that port too
		netip.MustParseAddrPort("10.0.0.1:3"): {},     // no proxy's
	}
	clients := []Client{{ID: 1, Host: "10.9.9.9:1"}, {ID: 2, Host: "10.9.9.9:2"}, {ID: 3, Host: "10.9.9.9:3"}}
	if got := slices.Sorted(maps.Keys(linksOf(t.Context(), clients, links, map[uint16]int{1: 1, 2: 2, 3: 1}))); !slices.Equal(got, []uint64{1}) {
		t.Errorf("the sessions %v have links", got)
	}
}

func TestOrphansThatMayCommit(t *testing.T) {
	for statement, state := range map[string]string{
		"COMMIT": "starting", "UPDATE t SET n = 1": "Updating", "SELECT writes()": AckState, "CALL p()": "User sleep",
		"INSERT INTO t SELECT 1": "Sending data", "/*! INSERT INTO t */ SELECT 1": "executing", "/*M! INSERT INTO t */ SELECT 1": "Sending data",
	} {
		if cannotCommit(Record{"COMMAND": "Query", "TIME": "9", "STATE": state, "INFO": statement}, lostproxies.Link{}) != "" {
			t.Errorf("%s would be killed in the state %s", statement, state)
		}
	}
}
