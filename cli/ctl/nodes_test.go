package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/transport/api"
)

// TestMembersByIdentity: a keeper is its id, whatever name its address has.
func TestMembersByIdentity(t *testing.T) {
	f := healthy()
	f.nodes["k1.example:7001"] = f.nodes["10.0.0.1:7001"]
	got := run{fake: f}.do("member", "list", "--keepers", "k1.example:7001,10.0.0.2:7001", "-o", "json")
	var list struct{ Members []connection.Member }
	if err := json.Unmarshal([]byte(got.out), &list); err != nil || len(list.Members) != 3 {
		t.Fatalf("%v: %s", err, got.out)
	}
	f.nodes["10.0.0.2:7001"] = f.nodes["10.0.0.3:7001"]
	got = run{fake: f, env: threeKeepers}.do("member", "list")
	if !strings.Contains(got.out, "another keeper answers at its address: k3") {
		t.Errorf("a foreign keeper at a member's address: %s", got.out)
	}
}

func TestTroubles(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*fake)
		say    string
	}{
		{"unreachable", func(f *fake) { delete(f.nodes, "10.0.0.2:7001") }, "keeper k2 (10.0.0.2:7001) is not reachable from here: connection refused"},
		{"not ready", func(f *fake) {
			f.nodes["10.0.0.2:7001"] = nodeOf(members[1], "follower", func(s *api.NodeStatusAnswer) { s.Ready = false })
		}, "keeper k2 (10.0.0.2:7001) is not ready"},
		{"a full disk", func(f *fake) {
			f.nodes["10.0.0.2:7001"] = nodeOf(members[1], "follower", func(s *api.NodeStatusAnswer) { s.DiskLow, s.DiskFree = true, 3<<20 })
		}, "keeper k2 (10.0.0.2:7001): its disk is nearly full (3 MiB free)"},
		{"different states", func(f *fake) {
			f.nodes["10.0.0.2:7001"] = nodeOf(members[1], "follower", func(s *api.NodeStatusAnswer) { s.Hash = "bb" })
		}, "the states of keepers k1 and k2 differ"},
		{"of different indexes", func(f *fake) {
			f.nodes["10.0.0.2:7001"] = nodeOf(members[1], "follower", func(s *api.NodeStatusAnswer) { s.Hash, s.HashIndex = "bb", 90 })
		}, ""},
		{"foreign keeper", func(f *fake) {
			f.nodes["10.0.9.9:7001"] = nodeOf(api.Member{ID: "ffff", Name: "x1"}, "leader", nil)
		}, "--keepers names 10.0.9.9:7001, which is no member of this group"},
		{"a member that was recovered alone", func(f *fake) {
			f.nodes["10.0.0.3:7001"] = nodeOf(members[2], "leader", func(s *api.NodeStatusAnswer) { s.ClusterID, s.Hash = "bbbb", "bb" })
		}, "keeper k3 (10.0.0.3:7001) is a member here, but belongs to cluster bbbb: it was recovered alone, or its address is another's\n  Two groups live. Keep one"},
		{"the others that were not lost", func(f *fake) {
			f.nodes["10.0.0.1:7001"] = nodeOf(members[0], "leader", func(s *api.NodeStatusAnswer) {
				s.Foreign = []api.ForeignKeeper{{MemberID: "dead", Address: "10.0.0.8", ClusterID: "aaaa"}}
			})
		}, "keeper k1 refuses the keeper at 10.0.0.8, of cluster aaaa\n  Two groups live"},
		{"wrong endpoint", nil, "--keepers names 10.0.9.9:7001, which is not reachable"},
	} {
		t.Run(test.name, func(t *testing.T) {
			f, keepers := healthy(), "10.0.0.1:7001"
			if test.change != nil {
				test.change(f)
			}
			if strings.Contains(test.say, "10.0.9.9") {
				keepers += ",10.0.9.9:7001"
			}
			got := run{fake: f}.do("status", "--keepers", keepers)
			if test.say == "" && got.code != 0 {
				t.Errorf("exit %d: %s", got.code, got.out)
			}
			if test.say != "" && (got.code != ExitUnhealthy || !strings.Contains(got.out, "! "+test.say)) {
				t.Errorf("exit %d, %q is not in: %s", got.code, test.say, got.out)
			}
		})
	}
}

// TestStatusOfTwoGroups: the keepers are shown, and no answer of either group.
func TestStatusOfTwoGroups(t *testing.T) {
	f := healthy()
	f.nodes["10.0.9.9:7001"] = nodeOf(api.Member{ID: "ffff", Name: "x1"}, "leader", func(s *api.NodeStatusAnswer) { s.ClusterID = "bbbb" })
	got := run{fake: f}.do("status", "--keepers", "10.0.0.1:7001,10.0.9.9:7001")
	if got.code != ExitUnhealthy || !strings.Contains(got.err, "10.0.0.1:7001 of cluster 5f3c; 10.0.9.9:7001 of cluster bbbb") || !strings.Contains(got.out, "x1") || strings.Contains(got.out, "healthy") {
		t.Errorf("exit %d: %s%s", got.code, got.out, got.err)
	}
	for _, c := range f.calls {
		if c.Name == api.ClusterView {
			t.Error("one of the two groups was asked")
		}
	}
}

// hanging is a group of which one keeper swallows what it is sent.
type hanging struct {
	*fake
	endpoint string
}

func (h *hanging) At(ctx context.Context, endpoint, name string, in, out any) error {
	if endpoint == h.endpoint {
		<-ctx.Done()
		return ctx.Err()
	}
	return h.fake.At(ctx, endpoint, name, in, out)
}

// TestBlackHole: a keeper that does not answer delays the others by the bound
// of one question, and is shown.
func TestBlackHole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connect := func(Connection) (Keepers, error) { return &hanging{healthy(), "10.0.0.2:7001"}, nil }
		a := newProgram(Streams{}, Dependencies{Connect: connect}).app
		a.Conn.Identity, a.Conn.Timeout = connection.NoIdentity, time.Minute
		started := time.Now()
		nodes, err := a.Conn.Reader().AskNodes(t.Context(), []string{"10.0.0.1:7001", "10.0.0.2:7001", "10.0.0.3:7001"})
		if err != nil || time.Since(started) != connection.NodeTimeout {
			t.Fatalf("%v after %s", err, time.Since(started))
		}
		if !nodes[0].Reachable || nodes[1].Reachable || !nodes[2].Reachable || nodes[1].Error != "no answer within 2s" {
			t.Errorf("got %+v", nodes)
		}
	})
}

func TestVersion(t *testing.T) {
	if got := (run{fake: &fake{}}).do("version"); got.code != 0 || got.out == "" || strings.Contains(got.out, "keeper ") {
		t.Errorf("exit %d: %s", got.code, got.out)
	}
	f := healthy()
	delete(f.nodes, "10.0.0.2:7001")
	got := run{fake: f, env: threeKeepers}.do("version")
	if got.code != 0 || !strings.Contains(got.out, "keeper k1 (10.0.0.1:7001): v0.1.0") || !strings.Contains(got.out, "keeper 10.0.0.2:7001: connection refused") {
		t.Errorf("exit %d: %s", got.code, got.out)
	}
	f.nodes = nil
	if got := (run{fake: f, env: threeKeepers}).do("version", "-o", "json"); got.code != ExitUnreachable || !strings.Contains(got.out, `"zeroctl"`) {
		t.Errorf("exit %d: %s", got.code, got.out)
	}
}

func TestConnectFails(t *testing.T) {
	var errs, out lockedBuffer
	streams := Streams{In: strings.NewReader(""), Out: &out, Err: &errs, LookupEnv: func(string) (string, bool) { return "", false }}
	code := Main(t.Context(), []string{"status"}, streams, Dependencies{
		Connect: func(Connection) (Keepers, error) { return nil, errors.New("no such certificate") },
	})
	if code != ExitFailed || !strings.Contains(errs.String(), "no such certificate") {
		t.Errorf("exit %d: %s", code, errs.String())
	}
}
