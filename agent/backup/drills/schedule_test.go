package drills

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/store"
)

const every = time.Hour

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is a storage with one backup. Its clock begins at a slot.
type site struct {
	*testing.T
	storage store.Store
	backups int
}

// member is an agent whose drills take a minute.
type member struct {
	*Schedule
	primary atomic.Bool
	result  outcome
	drills  int
}

func onSite(t *testing.T, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		storage, err := store.Open(store.Config{Location: t.TempDir()})
		must(t, err)
		s := &site{T: t, storage: storage}
		s.backUp(nil)
		test(s)
	})
}

func (s *site) backUp(keys *crypt.Keys) {
	s.backups++
	m := full.Manifest{ID: fmt.Sprint("b", s.backups), Parts: 1, Recipients: keys.Recipients()}
	must(s.T, store.PutJSON(s.Context(), s.storage, "g/full/"+m.ID+".json", m))
}

func (s *site) agent(name string, keys *crypt.Keys) *member {
	m := &member{result: outcome{Position: "0-1-7", Point: time.Now()}}
	m.Schedule = New(Config{
		Storage: s.storage, Keys: keys, Server: name, Every: every, Logger: hclog.NewNullLogger(),
		Group:    func() (string, bool, error) { return "g", m.primary.Load(), nil },
		Writable: func(context.Context) (bool, error) { return m.primary.Load(), nil },
	})
	m.drill = func(ctx context.Context, _ string) outcome {
		m.drills++
		select {
		case <-time.After(time.Minute):
		case <-ctx.Done():
		}
		return m.result
	}
	return m
}

// rounds gives each agent a turn, and compares the counts of their drills so far.
func (s *site) rounds(want string, agents ...*member) {
	s.Helper()
	got := ""
	for _, m := range agents {
		must(s.T, m.round(s.Context()))
		got += fmt.Sprint(m.drills)
	}
	if got != want {
		s.Fatalf("the agents have run %s drills, want %s", got, want)
	}
}

func TestOneReplicaDrillsInEachSlot(t *testing.T) {
	onSite(t, func(s *site) {
		a, b, c := s.agent("a", nil), s.agent("b", nil), s.agent("c", nil)
		a.primary.Store(true)
		drill := b.drill
		b.drill = func(ctx context.Context, group string) outcome {
			s.rounds("0", c) // the claim keeps c out
			return drill(ctx, group)
		}
		s.rounds("010", a, b, c)
		restarted := s.agent("b", nil)
		s.rounds("00", a, restarted)
		if r := restarted.Report(); r.Server != "b" || r.Position != "0-1-7" || r.ProvenMS == 0 || r != a.Report() {
			s.Errorf("%+v beside %+v", r, a.Report())
		}
		time.Sleep(every)
		s.rounds("0", a)
		time.Sleep(primaryDelay)
		s.rounds("10", a, c)
		time.Sleep(2*every + time.Second)
		if a.Report().OverdueMS == 0 {
			s.Error("two missing drills are not overdue")
		}
	})
}

func TestFailedDrillKeepsTheProvenPoint(t *testing.T) {
	onSite(t, func(s *site) {
		a, b := s.agent("a", nil), s.agent("b", nil)
		s.rounds("10", a, b)
		time.Sleep(every)
		a.result = outcome{Error: "damaged"}
		s.rounds("20", a, b)
		if r := b.Report(); r.Error != "damaged" || r.Position != "0-1-7" {
			s.Errorf("%+v", r)
		}
		s.backUp(nil)
		s.rounds("12", b, a)
		if a.Report().Error != "" {
			s.Errorf("%+v", a.Report())
		}
	})
}

func TestHostInTroubleLeavesTheDrillToOthers(t *testing.T) {
	onSite(t, func(s *site) {
		a, b, c := s.agent("a", nil), s.agent("b", nil), s.agent("c", nil)
		a.result = outcome{Error: "no room", Unable: true}
		s.rounds("11", a, a)
		if a.Report().Unable != "no room" || a.Report().Error != "" {
			s.Errorf("%+v", a.Report())
		}
		time.AfterFunc(time.Second, func() { b.primary.Store(true) })
		s.rounds("111", b, c, a)
		if a.Report().Unable != "" || a.Report().Server != "c" {
			s.Errorf("%+v", a.Report())
		}
	})
}

func TestOnlyTheKeyHolderDrills(t *testing.T) {
	keyFile, recipient, err := crypt.Generate()
	must(t, err)
	public, err := crypt.New([]string{recipient})
	must(t, err)
	private, err := public.With(keyFile)
	must(t, err)
	onSite(t, func(s *site) {
		s.backUp(public)
		a, b := s.agent("a", public), s.agent("b", private)
		b.result = outcome{Error: "duplicate entry 'a secret'"}
		s.rounds("010", a, b, a)
		if r := a.Report(); !strings.Contains(r.Unable, "private key") || r.Error == "" || strings.Contains(r.Error, "secret") || b.Report().Unable != "" {
			s.Errorf("%+v beside %+v", r, b.Report())
		}
	})
}
