package mariadb

import (
	"net"
	"strings"
	"testing"
	"time"
)

// A proxy that gave up too many logins is refused, until the agent lets it in. 127.0.0.1 is never counted, 127.0.0.2 is.
func TestUnblockHosts(t *testing.T) {
	t.Parallel()
	n := loneServer(t)
	n.exec(t, "SET SESSION sql_log_bin=0; CREATE USER visitor@'127.0.0.2'; SET GLOBAL max_connect_errors=2")
	t.Cleanup(func() { n.exec(t, "SET SESSION sql_log_bin=0; DROP USER visitor@'127.0.0.2'") })
	greeting := func() string {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}, Timeout: 10 * time.Second}
		c := must[net.Conn](t)(d.DialContext(t.Context(), "tcp", n.address()))
		defer c.Close()
		if err := c.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 256)
		return string(b[:must[int](t)(c.Read(b))])
	}
	eventually(t, "the host is blocked", func() bool { return strings.Contains(greeting(), "is blocked") })
	for _, want := range []bool{true, false} {
		if raised := must[bool](t)(n.server(t).UnblockHosts(t.Context())); raised != want {
			t.Errorf("raised: %t, want %t", raised, want)
		}
	}
	if g := greeting(); strings.Contains(g, "is blocked") {
		t.Errorf("it is still refused: %q", g)
	}
}
