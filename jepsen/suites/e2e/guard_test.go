package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/lease"
)

// TestGuard: a primary whose agent is dead or hangs is read-only before its lease ends.
func TestGuard(t *testing.T) {
	t.Parallel()
	fleet.Reserve(t, fleet.Machine) // the agent must restart within a second
	ctx := limit(t, 2*time.Minute)
	s := newScene(t, ctx, stage.Config{Proxies: 1, Servers: 2, Switch: []string{"auto_ack_after: 0"}})
	s.play(t, ctx, []act{
		{"agent restarted, guard killed", s.guardKilled},
		{"agent hangs", s.primarysAgentHangs},
		{"agent killed", s.primarysAgentKilled},
		{"no guard", s.unguarded},
		{"stop", s.stopAll},
	})
	if t.Failed() {
		return
	}
	for _, a := range s.Agents {
		eventually(t, ctx, settled, "no guard of "+a.Name()+" is left", func(context.Context) error { return guards(a, 0) })
	}
}

// guardKilled: a restart of the primary's agent costs no write, after a clean stop or a crash.
// Nor does the end of its guard, which is an alarm until there is another.
func (s *scene) guardKilled(t *testing.T, ctx context.Context) {
	l := s.underLoad(t, ctx)
	primary := s.group(t, ctx).Writable
	agent := s.Agents[primary]
	oneGuard := func(context.Context) error { return guards(agent, 1) }
	if err := agent.Restart(ctx); err != nil {
		t.Fatal(err)
	}
	eventually(t, ctx, settled, "the new agent's guard", oneGuard)
	if err := agent.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := agent.Start(ctx); err != nil {
		t.Fatal(err)
	}
	eventually(t, ctx, settled, "the guard of the agent after it, alone", oneGuard)
	l.more(t, ctx, 50)

	for _, p := range guardsOf(t, agent) {
		if err := p.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, ctx, settled, "an alarm", func(ctx context.Context) error {
		if alarm := s.group(t, ctx).Datasources[primary].Alarm; !strings.Contains(alarm, "nothing makes this server read-only if its agent dies now") {
			return fmt.Errorf("it is %q", alarm)
		}
		return nil
	})
	s.healthy(t, ctx) // automatically, when more than a lease has passed
	l.more(t, ctx, 50)
	l.watch.end(t)
	l.work.Stop()
	if failed := l.work.Failures(l.work.Span()); len(failed) > 0 {
		t.Errorf("%d writes failed, the first with %v", len(failed), failed[0].Err)
	}
	gap := l.work.Gap(load.Span{From: l.work.Span().From, To: l.work.Span().To})
	t.Logf("the longest time without an acknowledged write is %v", gap.Round(time.Millisecond))
}

// primarysAgentHangs: the server is writable again when its agent goes on.
func (s *scene) primarysAgentHangs(t *testing.T, ctx context.Context) {
	primary := s.group(t, ctx).Writable
	stopped := time.Now()
	resume := pause(t, ctx, s.Agents[primary].Proc)
	s.readOnlyWithin(t, ctx, primary, stopped)
	resume()
	s.readOnly(t, ctx, primary, "0")
}

// primarysAgentKilled: another server becomes the primary, and never are two writable. The old
// one follows when its agent is back.
func (s *scene) primarysAgentKilled(t *testing.T, ctx context.Context) {
	watch := s.watchWritable(t, ctx)
	old := s.group(t, ctx).Writable
	killed := time.Now()
	if err := s.Agents[old].Kill(); err != nil {
		t.Fatal(err)
	}
	s.readOnlyWithin(t, ctx, old, killed)
	eventually(t, ctx, settled, "the guard has ended", func(context.Context) error { return guards(s.Agents[old], 0) })
	// Replicas still hear the old primary. That nobody can write is what counts.
	eventually(t, ctx, settled, "another primary", func(ctx context.Context) error {
		if s.group(t, ctx).Writable == old {
			return errors.New("the old primary is still the primary")
		}
		return nil
	})
	s.readOnly(t, ctx, 1-old, "0")
	watch.end(t)
	if err := s.Agents[old].Start(ctx); err != nil {
		t.Fatal(err)
	}
	s.follows(t, ctx, old)
}

// unguarded shows that the acts before can fail: without a guard the server stays writable.
func (s *scene) unguarded(t *testing.T, ctx context.Context) {
	primary := s.group(t, ctx).Writable
	agent := s.Agents[primary]
	if err := agent.Restart(ctx, "--guard=false"); err != nil {
		t.Fatal(err)
	}
	s.healthy(t, ctx)
	if err := agent.Kill(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(lease.For(lease.Default).Wait) // keepers may take another from now on
	s.readOnly(t, ctx, primary, "0")
	if err := agent.Start(ctx); err != nil {
		t.Fatal(err)
	}
}

// readOnlyWithin fails the test unless a server is read-only before a lease ends that was
// granted before since.
func (s *scene) readOnlyWithin(t *testing.T, ctx context.Context, i int, since time.Time) {
	t.Helper()
	eventually(t, ctx, time.Until(since.Add(lease.Default)), s.Servers[i].Name()+" before its lease ends", func(ctx context.Context) error {
		v, err := s.Servers[i].Value(ctx, "SELECT @@global.read_only")
		if err == nil && v != "1" {
			err = errors.New("read_only is " + v)
		}
		return err
	})
	t.Logf("read-only after %v", time.Since(since).Round(time.Millisecond))
}

// guards fails unless an agent has that many guards.
func guards(a *fleet.Agent, want int) error {
	found, err := findGuards(a)
	if err == nil && len(found) != want {
		err = fmt.Errorf("there are %d: %v", len(found), found)
	}
	return err
}

func guardsOf(t *testing.T, a *fleet.Agent) []*os.Process {
	t.Helper()
	found, err := findGuards(a)
	if err != nil || len(found) == 0 {
		t.Fatalf("guards of %s: %v, %v", a.Name(), found, err)
	}
	var all []*os.Process
	for _, pid := range found {
		p, err := os.FindProcess(pid)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// findGuards looks among all processes for guards with the agent's own port in their command line.
func findGuards(a *fleet.Agent) (pids []int, err error) {
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range files {
		line, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(line), "\x00guard\x00") || !strings.Contains(string(line), "\x00"+a.HTTP()+"\x00") {
			continue // ended meanwhile, or something else
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err != nil {
			return nil, err
		}
		pids = append(pids, pid)
	}
	return pids, err
}
