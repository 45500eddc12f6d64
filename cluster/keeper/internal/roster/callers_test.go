package roster

import (
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func from(i int) net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, byte(i>>8), byte(i))} }

func TestManyIDsBecomeAFewPrefixes(t *testing.T) {
	var c Callers
	var ids []string
	for i := range 1000 {
		ids = append(ids, fmt.Sprint("web-", i), fmt.Sprint("db-", i), "bin\xff\x00"+fmt.Sprint(i))
	}
	for _, id := range ids {
		c.Note(api.PlainOp0, from(1), id)
	}
	list, _ := c.list()
	got := idSet{prefixes: list[0].IDs}
	if len(list) != 1 || len(got.prefixes) > maxIDs || !list[0].More || got.has("other") ||
		slices.ContainsFunc(ids, func(id string) bool { return !got.has(id) }) {
		t.Errorf("%+v", list)
	}
	remote := from(1)
	if n := testing.AllocsPerRun(100, func() { c.Note(api.PlainOp0, remote, "web-7") }); n != 0 {
		t.Errorf("a known caller costs %v allocations", n)
	}
}

func TestAFullMemoryOfCallersSaysSo(t *testing.T) {
	var c Callers
	for i := range maxCallers {
		c.Note(api.PlainZabbix, from(i), "")
	}
	if _, incomplete := c.list(); incomplete {
		t.Error("the list is incomplete before a caller was forgotten")
	}
	c.Note(api.PlainZabbix, from(maxCallers), "")
	if list, incomplete := c.list(); len(list) != maxCallers || !incomplete {
		t.Errorf("%d callers, incomplete %v", len(list), incomplete)
	}
}

func TestARuleLetsOnlyItsCallersPass(t *testing.T) {
	sections, err := withNetworks([]api.PlainSections{{From: "10.0.0.1/32"}},
		[]api.PlainSections{{From: "10.0.0.1", Prefixes: []string{"a"}}, {From: "::ffff:10.0.0.1", Prefixes: []string{"b"}}})
	if err != nil {
		t.Fatal(err)
	}
	rule := api.PlainRule{Sections: sections}
	for _, test := range []struct {
		caller api.PlainCaller
		want   bool
	}{
		{api.PlainCaller{Protocol: api.PlainOp0, From: "10.0.0.1", IDs: []string{"a1", "b"}}, true},
		{api.PlainCaller{Protocol: api.PlainOp0, From: "10.0.0.1", IDs: []string{"a1", "c"}}, false},
		{api.PlainCaller{Protocol: api.PlainOp0, From: "10.0.0.2", IDs: []string{"a1"}}, false},
		{api.PlainCaller{Protocol: api.PlainFrames, From: "10.0.0.1"}, false},
		{api.PlainCaller{Protocol: api.PlainZabbix, From: "10.0.0.1"}, false},
	} {
		if passes(rule, test.caller) != test.want {
			t.Errorf("%+v: want %v", test.caller, test.want)
		}
	}
	if !passes(api.PlainRule{Zabbix: true}, api.PlainCaller{Protocol: api.PlainZabbix}) {
		t.Error("Zabbix does not pass where it is kept")
	}
}
