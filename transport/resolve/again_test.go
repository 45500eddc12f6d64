package resolve

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func TestDialPassesUnansweredAttempts(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var attempts atomic.Int32
	d := Dialer{Again: time.Millisecond}
	d.Net.Timeout = 30 * time.Second
	d.Net.ControlContext = func(ctx context.Context, _, _ string, _ syscall.RawConn) error {
		if attempts.Add(1) <= 3 {
			<-ctx.Done()
		}
		return ctx.Err()
	}
	conn, err := d.DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}
