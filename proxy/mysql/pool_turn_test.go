package mysql

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestWarningsStarveNoClient: a client that is never idle for a whole grace makes way, whatever it repeats.
func TestWarningsStarveNoClient(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr, unhurried, func(cfg *Config) { cfg.BackendWait = time.Minute }).pooled(PoolLimits{Max: 1})
	for _, repeats := range []string{"SELECT 1/0", "SELECT nonsense", "SELECT SQL_CALC_FOUND_ROWS 1", "SET @a=1", "ping"} {
		c, rival := raw(t, p.addr, poolCaps), raw(t, p.addr, poolCaps)
		c.must("SELECT 1/0")
		rival.send(packet.ComQuery, []byte("DO 1")...)
		eventually(t, "the rival is served beside "+repeats, func() bool {
			if repeats == "ping" {
				c.send(packet.ComPing)
			} else {
				c.send(packet.ComQuery, []byte(repeats)...)
			}
			if e := c.result().err; e != nil && e.Code != 1054 {
				t.Fatalf("%s: %v", repeats, e)
			}
			if repeats == "SELECT 1/0" && len(c.must("SHOW WARNINGS").rows) != 1 {
				t.Fatal("the warning is lost")
			}
			return !link.Quiet(rival.l.Net)
		})
		if e := rival.result().err; e != nil {
			t.Fatalf("beside %s: %v", repeats, e)
		}
		p.leave(c)
		p.leave(rival)
	}
}

func TestProfilesPinTheirSession(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
	for text, pins := range map[string]bool{
		"SET profiling=1; DO 1; SET profiling=0": true, "SET optimizer_trace='enabled=on'": true, "SET profiling=0+1": true,
		"SET profiling=0, optimizer_trace='enabled=off'": false,
	} {
		c := raw(t, p.addr, poolCaps)
		c.say(text)
		c.must("DO 1") // the session has rested before it
		s := p.session(c.id)
		s.ctl.mu.Lock()
		reason := s.ctl.pinned.Text
		s.ctl.mu.Unlock()
		if strings.Contains(reason, "profiling") != pins {
			t.Errorf("%s: pinned for %q", text, reason)
		}
		p.leave(c)
	}
}
