package keeper

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// gtids is a MariaDB GTID position: the last transaction of each domain.
type gtids map[uint32]gtid

// gtid is a transaction within its domain: the server that wrote it, and its number.
type gtid struct {
	server   uint32
	sequence uint64
}

// parseGTIDs parses a comma-separated list of domain-server-sequence. An empty position is an error.
func parseGTIDs(text string) (gtids, error) {
	if text == "" {
		return nil, fmt.Errorf("no GTID position")
	}
	position := gtids{}
	for part := range strings.SplitSeq(text, ",") {
		fields := strings.Split(strings.TrimSpace(part), "-")
		if len(fields) != 3 {
			return nil, fmt.Errorf("%q is not a GTID position", text)
		}
		domain, err1 := strconv.ParseUint(fields[0], 10, 32)
		server, err2 := strconv.ParseUint(fields[1], 10, 32)
		sequence, err3 := strconv.ParseUint(fields[2], 10, 64)
		if err1 != nil || err2 != nil || err3 != nil {
			return nil, fmt.Errorf("%q is not a GTID position", text)
		}
		position.raise(uint32(domain), gtid{uint32(server), sequence})
	}
	return position, nil
}

// readable fails for the first position that is neither empty nor valid.
func readable(positions ...string) error {
	for _, text := range positions {
		if _, err := parseGTIDs(text); text != "" && err != nil {
			return err
		}
	}
	return nil
}

// positionIn parses a position that is empty or readable.
func positionIn(text string) gtids {
	position, _ := parseGTIDs(text)
	return position
}

// raise moves a domain up to a transaction, never back.
func (g gtids) raise(domain uint32, last gtid) {
	if have, ok := g[domain]; !ok || have.sequence < last.sequence {
		g[domain] = last
	}
}

// covers reports whether a server at g has everything up to o.
func (g gtids) covers(o gtids) bool { return len(g.lacks(o)) == 0 }

// lacks returns o's last transaction for each domain in which g is behind.
func (g gtids) lacks(o gtids) gtids {
	missing := gtids{}
	for domain, last := range o {
		if g[domain].sequence < last.sequence {
			missing[domain] = last
		}
	}
	return missing
}

// union is what g and o have together.
func (g gtids) union(o gtids) gtids {
	all := gtids{}
	for _, p := range []gtids{g, o} {
		for domain, last := range p {
			all.raise(domain, last)
		}
	}
	return all
}

// compare orders positions by how many transactions they hold.
func (g gtids) compare(o gtids) int {
	switch a, b := g.covers(o), o.covers(g); {
	case a && b:
		return 0
	case a:
		return 1
	case b:
		return -1
	}
	var x, y uint64
	for _, last := range g {
		x += last.sequence
	}
	for _, last := range o {
		y += last.sequence
	}
	if x < y {
		return -1
	}
	return 1
}

// String uses the server's format, ordered by domain.
func (g gtids) String() string {
	var parts []string
	for _, domain := range slices.Sorted(maps.Keys(g)) {
		parts = append(parts, fmt.Sprintf("%d-%d-%d", domain, g[domain].server, g[domain].sequence))
	}
	return strings.Join(parts, ",")
}
