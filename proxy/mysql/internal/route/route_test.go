package route

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

func TestJudge(t *testing.T) {
	const a, b = "aaaaaaaa-0000-0000-0000-000000000000", "bbbbbbbb-0000-0000-0000-000000000000"
	const maria, mysql = "1|1|OFF|0|0-1-10|0-2-4,7-9-3", "1|" + a + "|0|0|" + a + ":11#4:12#5|" + a + ":1-10"
	for _, c := range []struct {
		what, primary, replica string
		want                   Reason
	}{
		{"level", maria, "2|2|ON|0|0-1-10|0-1-10,7-9-3", None},
		{"ahead", maria, "2|2|ON|0|0-1-12|0-1-12,7-9-3", None},
		{"behind", maria, "2|2|ON|0|0-1-9|0-1-9,7-9-3", Lag},
		{"without a domain from before the primary's clone", maria, "2|2|ON|0|0-1-10|0-1-10", Lag},
		{"the same number of another server", maria, "2|2|ON|0|0-3-10|0-3-10,7-9-3", Doubt},
		{"ahead by a former primary", maria, "2|2|ON|0|0-3-12|0-3-12,7-9-3", Doubt},
		{"errant", maria, "2|2|ON|0|0-1-10,5-2-1|0-1-10,7-9-3", Doubt},
		{"promoted", maria, "2|2|OFF|0|0-1-10|0-1-10,7-9-3", Doubt},
		{"filtered", maria, "2|2|ON|5|0-1-10|0-1-10,7-9-3", Doubt},
		{"a whole set", mysql, "2|" + b + "|1|0||" + a + ":1-13", None},
		{"without a waiting commit", mysql, "2|" + b + "|1|0||" + a + ":1-11", Lag},
		{"a hole", mysql, "2|" + b + "|1|0||" + a + ":1-4:6-13", Lag},
		{"an errant set", mysql, "2|" + b + "|1|0||" + a + ":1-12,\n" + b + ":1", Doubt},
	} {
		want, err1 := parsePosition(c.primary+"|0", c.primary == maria, true)
		has, err2 := parsePosition(c.replica+"|0", c.primary == maria, false)
		if err := errors.Join(err1, err2); err != nil {
			t.Fatalf("%s: %v", c.what, err)
		}
		if got := has.judge(want); got != c.want {
			t.Errorf("%s: got %q, want %q", c.what, got, c.want)
		}
	}
}

func TestAnswerCountsOnlyUnderItsLease(t *testing.T) {
	first := gate.Primary{Address: "a:1", Generation: 1}
	for what, meanwhile := range map[string]func(*gate.Gate) error{
		"":     func(*gate.Gate) error { return nil },
		"held": func(g *gate.Gate) error { g.Hold(); return nil },
		"another generation": func(g *gate.Gate) error {
			g.Hold()
			return g.Open(gate.Primary{Address: "a:1", Generation: 3}, lease.Now().Add(time.Hour))
		},
	} {
		g, err := gate.New("orders", gate.Config{})
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		if err := g.Open(first, lease.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		generation := New(Config{Context: context.Background(), Gate: g, Log: hclog.NewNullLogger()}).current()
		if err := meanwhile(g); err != nil {
			t.Fatal(err)
		}
		q := &question{sample: &sample{position: &position{}}}
		generation.answered(q)
		if (q.err == nil) != (what == "") || (generation.newest.Load() != nil) != (what == "") {
			t.Errorf("%q: the answer gives %v", what, q.err)
		}
	}
}

// TestReplacedForgetsAnOldFailure: a server that was down long ago may be the primary now.
func TestReplacedForgetsAnOldFailure(t *testing.T) {
	g, err := gate.New("orders", gate.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	r := New(Config{Context: t.Context(), Gate: g, Go: func(func()) {}})
	list := &List{Servers: []api.ReadServer{{Address: "b:1", ServerID: "2", Recorded: true}}}
	p := r.current().replica(&list.Servers[0])
	p.failed.Store(int64(lease.Now().Add(-failureMemory)))
	p.poller.next = &question{done: make(chan struct{}), sample: &sample{position: &position{serverID: "2"}}}
	close(p.poller.next.done)
	if !r.Replaced(list) {
		t.Error("the proxy does not wait for the answer of a writable server")
	}
}

func TestDrawFollowsTheWeights(t *testing.T) {
	light, heavy, n := new(replica), new(replica), 0
	for range 40_000 {
		if draw([]candidate{{replica: light, weight: 1}, {replica: heavy, weight: 3}}) == light {
			n++
		}
	}
	if n < 9000 || n > 11_000 { // eleven standard deviations
		t.Errorf("a quarter of the weight got %d of 40,000 reads", n)
	}
}

// FuzzPosition: a primary's answer goes into a statement for its replicas, so it must stay inside the quotes.
func FuzzPosition(f *testing.F) {
	f.Add("1|1|OFF|0|0-1-10|0-2-4,7-9-3|0", true)
	f.Add("1|a|0|0|aaaaaaaa-0000-0000-0000-000000000000:11#4:12#5|aaaaaaaa-0000-0000-0000-000000000000:1-10|0", false)
	f.Fuzz(func(t *testing.T, text string, mariaDB bool) {
		p, err := parsePosition(text, mariaDB, true)
		if err != nil {
			return
		}
		if query := waitQuery(mariaDB, p); strings.Count(query, "'") != 2 || strings.Contains(query, `\`) {
			t.Fatalf("%q gives %q", text, query)
		}
	})
}
