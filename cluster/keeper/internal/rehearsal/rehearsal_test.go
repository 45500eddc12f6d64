package rehearsal_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
)

// TestFollowersRehearse: the leader reports a follower's disk and hooks, until they are repaired.
func TestFollowersRehearse(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		dirs := map[string]string{}
		g := keepertest.Start(t, 3, func(c *keeper.Config) {
			c.DataDir, c.RehearseEvery = t.TempDir(), drill.MinEvery
			c.Hooks = []hook.Spec{{Name: "fence", On: []string{"switch/before"}, Veto: true, Program: []string{filepath.Join(c.DataDir, "fence")}}}
			dirs[c.Group.Status().Name] = c.DataDir
			install(t, c.DataDir)
		})
		finds := func(want ...string) {
			t.Helper()
			keepertest.Eventually(t, "the findings are "+strings.Join(want, ", "), func() bool {
				var view api.ClusterViewAnswer
				resp, err := g.Operator.Call(keepertest.Within(t), api.ClusterView, nil, nil)
				if err != nil || json.Unmarshal(resp.Data, &view) != nil {
					return false
				}
				return slices.Equal(problems(view), want)
			})
		}
		finds()
		leader := g.Leader()
		follower := g.Members[slices.IndexFunc(g.Members, func(m *keepertest.Member) bool { return m != leader })].Name
		if err := os.RemoveAll(dirs[follower]); err != nil {
			t.Fatal(err)
		}
		finds("keeper-disk "+follower, "veto-broken fence")
		install(t, dirs[follower])
		finds()
	})
}

// TestAViewEndsTheRest: after minutes in which nobody has asked, the first view is as fresh as any.
func TestAViewEndsTheRest(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		dirs := map[string]string{}
		g := keepertest.Start(t, 3, func(c *keeper.Config) {
			c.DataDir = t.TempDir()
			dirs[c.Group.Status().Name] = c.DataDir
		})
		leader := g.Leader()
		follower := g.Members[slices.IndexFunc(g.Members, func(m *keepertest.Member) bool { return m != leader })].Name
		time.Sleep(90 * time.Second)
		if err := os.RemoveAll(dirs[follower]); err != nil {
			t.Fatal(err)
		}
		time.Sleep(drill.DefaultEvery + time.Second)
		began := time.Now()
		var view api.ClusterViewAnswer
		g.Must(api.ClusterView, struct{}{}, &view)
		if got, took := problems(view), time.Since(began); !slices.Equal(got, []string{"keeper-disk " + follower}) || took < 10*time.Millisecond {
			t.Errorf("after a wait of %v for rested checks, the view has %q", took, got)
		}
	})
}

func install(t *testing.T, dir string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "fence"), []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
}

// problems names each finding that is not a note, by its kind and subject.
func problems(view api.ClusterViewAnswer) (list []string) {
	for _, f := range view.Findings {
		if f.Severity != api.SeverityNote {
			list = append(list, f.Kind+" "+f.Subject)
		}
	}
	return list
}
