package dbserver

import (
	"strings"
	"testing"
)

func TestFits(t *testing.T) {
	const own, other = "11111111-1111-1111-1111-111111111111", "22222222-2222-2222-2222-222222222222"
	toMySQL := func(f *Facts, p *Peer, executed string) {
		f.Variables["version"], f.Variables["server_uuid"], f.Executed = "8.4.2", other, executed
		p.Variables["version"], p.Variables["server_uuid"], p.Executed = "8.4.2", own, own+":1-9"
	}
	empty := func(f *Facts) { f.Databases, f.Sources, f.Executed = nil, nil, "" }
	for _, c := range []struct {
		name, want string
		change     func(*Facts, *Peer)
	}{
		{"a replica", "", func(*Facts, *Peer) {}},
		{"an empty server gets another id", "", func(f *Facts, _ *Peer) { empty(f); f.Variables["server_id"] = "1" }},
		{"another flavour", "primary's major version", func(f *Facts, _ *Peer) { f.Variables["version"] = "8.4.2" }},
		{"no clone across series", "primary's major version", func(f *Facts, _ *Peer) { empty(f); f.Variables["version"] = "11.8.2-MariaDB" }},
		{"another page size", "innodb_page_size", func(f *Facts, _ *Peer) { empty(f); f.Variables["innodb_page_size"] = "4096" }},
		{"only a binary log", "RESET MASTER", func(f *Facts, _ *Peer) { f.Databases, f.Sources = nil, nil }},
		{"other data", "other data (databases: shop", func(f *Facts, _ *Peer) { f.Sources = nil }},
		{"a replica's twin", "c:3306 both have server_id 3", func(f *Facts, _ *Peer) { f.Variables["server_id"] = "3" }},
		{"a replica of a replica", "point it at the primary", func(f *Facts, _ *Peer) { f.Sources[0].ServerID = "3" }},
		{"file positions", "MASTER_USE_GTID", func(f *Facts, _ *Peer) { f.Sources[0].GTID = false }},
		{"an old errant transaction", "errant transactions 0-2-3", func(f *Facts, _ *Peer) { f.Executed = "0-2-3,0-1-8" }},
		{"unreadable is not empty", "the GTIDs of this server", func(f *Facts, _ *Peer) { f.Executed = "?" }},
		{"ahead of MySQL's commit", "", func(f *Facts, p *Peer) { toMySQL(f, p, own+":1-10") }},
		{"errant on MySQL", other + ":1", func(f *Facts, p *Peer) { toMySQL(f, p, own+":1-5,\n"+other+":1") }},
		{"a copied UUID", "server_uuid", func(f *Facts, p *Peer) { toMySQL(f, p, ""); f.Variables["server_uuid"] = own }},
	} {
		server := func(id string) Variables { return Variables{"version": "10.11.18-MariaDB", "server_id": id} }
		f := Facts{Variables: server("2"), Executed: "0-1-8", Databases: []string{"shop"}, Sources: []Source{{ServerID: "1", GTID: true, Running: true}}}
		primary := Peer{Address: "a:3306", Variables: server("1"), Executed: "0-1-9"}
		c.change(&f, &primary)
		if err := f.Fits(primary, []Peer{{Address: "c:3306", Variables: server("3")}}); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}
