package mysql

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestCharacterSets: the character sets of a session are those that the server itself gives to such a client.
func TestCharacterSets(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	for name, value := range map[string]string{"character_set_client": "latin1", "character_set_results": "latin1", "collation_connection": "latin1_swedish_ci"} {
		before := b.scalar(t, "SELECT @@GLOBAL."+name)
		b.exec(t, "SET GLOBAL "+name+"="+value) // of clients that name no set, or one that the server does not know
		t.Cleanup(func() { b.exec(t, "SET GLOBAL "+name+"="+before) })
	}
	p := newProxy(t, b.addr)
	sets := func(t *testing.T, address string, login byte, changed *uint16, reset bool) string {
		t.Helper()
		nc, res, err := Dialer{}.dial(t.Context(), address, backend.Login{User: testUser, Password: testPassword, Caps: rawCaps &^ packet.CapNoSchema, // with which SHOW VARIABLES finds no table
			Collation: login, ChangedTo: changed, MaxPacket: 1 << 24})
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		_ = nc.SetDeadline(time.Now().Add(20 * time.Second))
		c := &rawClient{t: t, l: link.Link{Net: nc}, caps: res.Caps}
		if reset {
			c.must("SET NAMES latin2")
			c.send(packet.ComResetConnection)
			c.mustOK(packet.ParseOK(c.packet()))
		}
		rows := slices.Concat(c.must("SHOW VARIABLES LIKE 'character_set%'").rows, c.must("SHOW VARIABLES LIKE 'collation%'").rows)
		return string(bytes.Join(rows, []byte("\n")))
	}
	for _, tt := range []struct {
		name    string
		login   byte
		changed *uint16
		reset   bool
	}{
		{name: "named", login: 224},
		{name: "none", login: 0},
		{name: "unknown", login: 250},
		{name: "reset", login: 224, reset: true},
		{name: "changed to another", login: 45, changed: new(uint16(8))},
		{name: "changed to none", login: 45, changed: new(uint16(0))},
		{name: "changed to an unknown one", login: 45, changed: new(uint16(250))},
		{name: "changed to an unknown one above 255", login: 45, changed: new(uint16(305))},
		{name: "changed to one above 255", login: 45, changed: new(uint16(0x900))},
		{name: "changed to one above 255, and reset", login: 45, changed: new(uint16(0x900)), reset: true},
		{name: "changed to none, and reset", login: 224, changed: new(uint16(0)), reset: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			want := sets(t, b.addr, tt.login, tt.changed, tt.reset)
			if got := sets(t, p.addr, tt.login, tt.changed, tt.reset); got != want {
				t.Errorf("through the proxy:\n%s\nfrom the server:\n%s", got, want)
			}
		})
	}
}
