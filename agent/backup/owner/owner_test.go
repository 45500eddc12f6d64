package owner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

const productionLog = "20000101T000000Z-1-binlog.000001-aa"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newArchive(t *testing.T) backup.Archive {
	storage, err := store.Open(store.Config{Location: t.TempDir()})
	must(t, err)
	return backup.Archive{Store: storage, Group: "g"}
}

// fill stores what db1 of production has written until now: a backup at 0-1-5, a mark, and perhaps a segment up to 0-1-9.
func fill(t *testing.T, a backup.Archive, segment bool) {
	now := time.Now()
	must(t, store.PutJSON(t.Context(), a.Store, "g/full/b.json", full.Manifest{
		ID: "b", Server: "db1", Provenance: mysql.Provenance{ServerID: 1, State: "0-1-5"}, GTID: "0-1-5", Ended: now, Parts: 1,
	}))
	must(t, history.Mark{Server: "db1", ServerID: 1, State: "0-1-9", Time: now}.Put(t.Context(), a))
	if segment {
		must(t, store.PutJSON(t.Context(), a.Store, fmt.Sprintf("g/binlog/%s/%012d-%012d.json", productionLog, 0, 9), backup.Segment{
			Log: productionLog, Server: "db1", ServerID: 1, To: 9, After: "0-1-9", FirstGTID: "0-1-1", LastGTID: "0-1-9", FirstTime: now, LastTime: now, Archived: now,
		}))
	}
}

// host is an agent with its server and its keepers.
type host struct {
	address, cluster string // no keeper answers for an empty cluster
	peers            []string
	dir              string
	server           server
}

func (h *host) guard(t *testing.T, a backup.Archive) *Storage {
	if h.dir == "" {
		h.dir = t.TempDir()
	}
	return newGuard(Config{
		Dir: h.dir, Logger: hclog.NewNullLogger(),
		Group: func() (string, error) { return "g", nil },
		Peers: func(context.Context) ([]string, error) { return h.peers, nil },
		Cluster: func(context.Context) (string, error) {
			if h.cluster == "" {
				return "", errors.New("no keeper")
			}
			return h.cluster, nil
		},
	}, h.address, func(context.Context) (server, error) { return h.server, nil }).Wrap(a.Store)
}

func write(t *testing.T, s *Storage) error {
	return s.Put(t.Context(), "g/claims/x", strings.NewReader(""))
}

// logged describes a server with one file, which began some time from now.
func logged(id uint32, executed, initial, name string, began time.Duration) server {
	s, f := server{id: id}, logFile{name: name, first: mysql.GTID{Server: 1, Seq: 1}, began: time.Now().Add(began)}
	s.executed, _ = gtid.ParseState(executed)
	f.initial, _ = gtid.ParseState(initial)
	s.logs = []logFile{f}
	return s
}

func restoredTo(position string) server {
	s := server{id: 7}
	s.executed, _ = gtid.ParseState(position)
	s.applied, _ = gtid.Parse(position)
	return s
}

func TestAdoption(t *testing.T) {
	production := func() server { return logged(1, "0-1-20", "", productionLog, -time.Hour) }
	replica := func() server { return logged(2, "0-1-20", "", "its own", -time.Hour) }
	staging := func() server { return logged(1, "0-1-20", "", "another", time.Minute) }
	for _, c := range []struct {
		name, address string
		peers         []string
		server        func() server
		noSegment     bool
		quiet         time.Duration // since the mark
		refusal       string
	}{
		{name: "the writer", address: "db1", server: production},
		{name: "the writer, without archived logs", address: "db1", server: production, noSegment: true},
		{name: "the writer, after a purge", address: "db1", server: func() server { return logged(1, "0-1-20", "0-1-15", "next", time.Minute) }},
		{name: "its replica", address: "db2", peers: []string{"db1"}, server: replica},
		{name: "a replica that left the group", address: "db2", server: replica, quiet: time.Hour, refusal: "does not continue"},
		{name: "an image of the writer elsewhere", address: "test1", server: production, quiet: time.Hour, refusal: "does not continue"},
		{name: "staging with the same address and GTIDs", address: "db1", server: staging, quiet: time.Hour, refusal: "does not continue"},
		{name: "the same, without archived logs", address: "db1", server: staging, noSegment: true, refusal: "does not continue"},
		{name: "the same, older than the archive", address: "db1", refusal: "does not continue",
			server: func() server { return logged(1, "0-1-20", "", "another", -time.Hour) }},
		{name: "a replica of staging", address: "db2", peers: []string{"db1"}, refusal: "does not continue",
			server: func() server { return logged(2, "0-1-20", "", "another", time.Minute) }},
		{name: "restored after the loss of a site", address: "new1", server: func() server { return restoredTo("0-1-9") }, quiet: silence},
		{name: "restored from a backup alone", address: "new1", server: func() server { return restoredTo("0-1-5") }, noSegment: true, quiet: silence},
		{name: "restored beside a living owner", address: "new1", server: func() server { return restoredTo("0-1-9") }, refusal: "db1 is writing"},
		{name: "restored to an earlier point", address: "new1", server: func() server { return restoredTo("0-1-7") }, quiet: time.Hour, refusal: "does not continue"},
		{name: "at the archive's end by chance", address: "new1", quiet: time.Hour, refusal: "does not continue", server: func() server {
			s := restoredTo("0-1-9")
			s.logs = staging().logs
			return s
		}},
	} {
		for _, before := range []string{"", "old"} {
			t.Run(c.name+"/"+before, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					a := newArchive(t)
					fill(t, a, !c.noSegment)
					if before != "" {
						must(t, Assign(t.Context(), a, before))
					}
					s := (&host{address: c.address, cluster: "new", peers: c.peers, server: c.server()}).guard(t, a)
					time.Sleep(c.quiet)
					err := errors.Join(write(t, s), s.Delete(t.Context(), "g/full/b.json"))
					owner, _ := Of(t.Context(), a)
					backups, _ := a.Store.List(t.Context(), "g/full")
					claims, _ := a.Store.List(t.Context(), "g/claims")
					if c.refusal == "" && (err != nil || owner != "new" || len(backups) != 0 || len(claims) != 1) {
						t.Errorf("the owner is %q: %v", owner, err)
					}
					told := errors.Is(err, ErrForeign) && strings.Contains(err.Error(), c.refusal) && strings.Contains(err.Error(), "zeroctl backup adopt g")
					if c.refusal != "" && (!told || owner != before || len(backups) != 1 || len(claims) != 0) {
						t.Errorf("the owner is %q: %v", owner, err)
					}
				})
			})
		}
	}
}

func TestOwnerChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newArchive(t)
		first, second := &host{address: "db1", cluster: "one"}, &host{address: "test1", cluster: "two"}
		one, two := first.guard(t, a), second.guard(t, a)
		alarm := make(chan string, 100)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		alarms := func(want string) {
			t.Helper()
			time.Sleep(trust + 2*watchStep)
			last := "nothing"
			for len(alarm) > 0 {
				last = <-alarm
			}
			if !strings.Contains(last, want) || (want == "") != (last == "") {
				t.Fatalf("the alarm is %q, want %q", last, want)
			}
		}
		must(t, write(t, one))
		go two.Watch(ctx, func(text string) { alarm <- text })
		alarms("belongs to cluster one")

		first.cluster = ""
		must(t, write(t, first.guard(t, a))) // a restart without keepers
		if err := write(t, (&host{address: "db2"}).guard(t, a)); !errors.Is(err, backup.ErrNotNow) {
			t.Errorf("an agent that knows no cluster: %v", err)
		}
		if err := one.Delete(t.Context(), "other/primary.json"); !errors.Is(err, ErrForeign) {
			t.Errorf("another group's object: %v", err)
		}

		must(t, Assign(t.Context(), a, "two"))
		alarms("")
		must(t, write(t, two))
		if err := write(t, one); !errors.Is(err, ErrForeign) {
			t.Errorf("the former owner: %v", err)
		}

		must(t, a.Store.Put(t.Context(), "g/owner.json", strings.NewReader("{}")))
		time.Sleep(trust)
		if err := write(t, two); !errors.Is(err, ErrForeign) {
			t.Errorf("a damaged record: %v", err)
		}
		alarms("damaged")
		must(t, Assign(t.Context(), a, "two"))
		alarms("")
	})
}

// The lost site comes back while its successor is silent.
func TestFormerOwnerStaysOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newArchive(t)
		fill(t, a, true)
		must(t, errors.Join(Assign(t.Context(), a, "old"), Assign(t.Context(), a, "new")))
		must(t, history.Mark{Server: "new1", ServerID: 7, State: "0-1-9", Time: time.Now()}.Put(t.Context(), a))
		time.Sleep(time.Hour)
		old := host{address: "db1", cluster: "old", server: logged(1, "0-1-20", "", productionLog, -2*time.Hour)}
		if err := write(t, old.guard(t, a)); !errors.Is(err, ErrForeign) {
			t.Error(err)
		}
	})
}

func TestOneOfTwoClaimsWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newArchive(t)
		s, result := (&host{address: "db1", cluster: "one"}).guard(t, a), make(chan error)
		go func() { result <- write(t, s) }()
		synctest.Wait()
		must(t, record{}.pass(t.Context(), a, "two", "test1"))
		if err := <-result; !errors.Is(err, ErrForeign) {
			t.Error(err)
		}
	})
}
