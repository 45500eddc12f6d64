package mysql

import (
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestQueryAttributes: the server gets a query's attributes as they came. The proxy reads the SQL behind the attributes, and writes
// its own queries in the same layout.
func TestQueryAttributes(t *testing.T) {
	g := packet.Greeting{Version: "9.7.4", Caps: login.OfferedCaps | packet.CapQueryAttributes, Collation: 255, Plugin: packet.PluginNative}
	a, b := (&fakeServer{greeting: g}).start(t), (&fakeServer{greeting: g}).start(t)
	p := newProxy(t, a.addr, func(cfg *Config) { cfg.Greeting = func() ServerGreeting { return greetingOf(g) } })
	c := raw(t, p.addr, rawCaps|packet.CapQueryAttributes)
	const traced = "\x01\x01\x00\x01\xfe\x00\x05trace\x03'; "
	c.must(traced + "SET @a=1")
	if r := c.query("\x01\x01\x00"); r.err == nil || r.err.Code != packet.CodeMalformed {
		t.Errorf("attributes that are cut short: %+v", r)
	}
	p.moveTo(t, b.addr)
	c.must(traced + "SET @b=2")
	if got, want := b.seen(), "1:\x00\x01SET autocommit=1,autocommit=@@autocommit 1:\x00\x01SET @`a`=1 1:"+traced+"SET @b=2"; got != want {
		t.Errorf("the next server saw %q, want %q", got, want)
	}
}
