package distance

import (
	"net"
	"runtime"
	"testing"
	"time"
)

func TestFigureIsSteady(t *testing.T) {
	var table Table
	for i, step := range []struct{ sample, want time.Duration }{
		{8, 8}, {9, 8}, {7, 8}, {10, 8}, // jitter
		{300, 8}, {200, 8}, {8, 8}, // a short queue
		{80, 8}, {90, 8}, {85, 80}, // a longer route
		{2, 2},
		{9000, 2}, {9000, 2}, {9000, 500},
	} {
		table.Measure("a:1", nil, step.sample*time.Millisecond)
		if got := table.To("a:1"); got != step.want*time.Millisecond {
			t.Errorf("step %d: %v, want %d ms", i, got, step.want)
		}
	}
	if got := table.To("b:1"); got != 0 {
		t.Errorf("an unknown host is %v away", got)
	}
}

func TestBusyProcessIsNoDistance(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux gives its own figure")
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0") // it never accepts
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	var table Table
	for range samples {
		conn, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		table.Measure("a:1", conn, time.Minute)
		conn.Close()
	}
	if got := table.To("a:1"); got <= 0 || got >= farthest {
		t.Errorf("loopback is %v away", got)
	}
}
