package ctl

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// forwarded is a fleet of which the caller reaches one keeper, which does not lead.
type forwarded struct {
	fake
	status api.NodeStatusAnswer
}

func (*forwarded) Read(context.Context, string, any, any) error { return api.ErrNotLeader }

func (*forwarded) Write(context.Context, string, any, any) error { return api.ErrNotLeader }

func (f *forwarded) At(_ context.Context, endpoint, _ string, _, out any) error {
	if endpoint != DefaultKeeper {
		return errors.New("no route to host")
	}
	*out.(*api.NodeStatusAnswer) = f.status
	return nil
}

func TestUnreachableLeaderIsNoLostMajority(t *testing.T) {
	for _, status := range []api.NodeStatusAnswer{
		{Name: "k2", State: "follower", Ready: true, Leader: api.LeaderHint{ID: "1", Address: "k1:7001"}},
		{Name: "k2", State: "candidate"},
	} {
		deps := Dependencies{Now: time.Now, Connect: func(Connection) (Keepers, error) { return &forwarded{status: status}, nil }}
		for line, want := range map[string]int{
			"status": ExitUnhealthy, "status -o json": ExitUnhealthy, "member list": ExitUnreachable, "switchover orders": ExitUnreachable, "section put a b c": ExitUnreachable,
		} {
			var out lockedBuffer
			code := Main(t.Context(), strings.Fields(line), Streams{Out: &out, Err: &out, LookupEnv: func(string) (string, bool) { return "", false }}, deps)
			said := out.String()
			if code != want || strings.Contains(said, "majority") == status.Ready || strings.Contains(said, "k2 follows it at k1:7001") != status.Ready {
				t.Errorf("%s at a %s: exit %d\n%s", line, status.State, code, said)
			}
		}
	}
}

func TestRefusedSwitchNamesTheFailover(t *testing.T) {
	f := healthy()
	down := finding.PrimaryDown.About("orders", "host group orders takes no writes").With(finding.Zeroctl("failover", "orders"))
	f.handlers[api.SwitchStart] = refuse(api.PreflightFailed, "no answer")
	for _, down.Group = range []string{"orders", "billing"} {
		f.handlers[api.ClusterView] = say(api.ClusterViewAnswer{Findings: []api.Finding{down}})
		got := run{fake: f}.do("switchover", "orders", "--to", "1")
		if got.code != ExitRefused || strings.Contains(got.err, "`zeroctl failover orders`") != (down.Group == "orders") {
			t.Errorf("the primary of %s is down: %+v", down.Group, got)
		}
	}
}

func TestSlipsAreWarnedOf(t *testing.T) {
	got := run{fake: healthy()}.do("group", "list", "-o", "table", "-o", "json")
	if got.code != ExitOK || !strings.HasPrefix(got.out, "{") || !strings.Contains(got.err, "--output is given more than once") {
		t.Errorf("a repeated flag: %+v", got)
	}
	path := filepath.Join(t.TempDir(), "token")
	logins := filepath.Join(t.TempDir(), "logins.yaml")
	if err := errors.Join(os.WriteFile(path, []byte("hunter2 \n\n"), 0o600),
		os.WriteFile(logins, []byte("- name: wall\n  role: viewer\n  token: ${file:"+path+"}\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	got = run{fake: healthy()}.do("console", "--listen", "127.0.0.1:0", "--logins", logins) // it ends, because the token is short
	if !strings.Contains(got.err, path+": a secret ends in a space") || strings.Contains(got.err, "hunter2") {
		t.Errorf("a trailing space: %+v", got)
	}
}
