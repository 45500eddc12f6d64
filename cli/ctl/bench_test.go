package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// sectionStore is a keeper's op-0 side, and its requests for sections.
type sectionStore struct {
	stored  sync.Map
	full    atomic.Bool
	invoked atomic.Int64

	mu       sync.Mutex
	index    uint64
	watchers []chan api.WatchLine
}

func (s *sectionStore) Update(_ context.Context, id, section, data []byte) error {
	if s.full.Load() {
		return api.Errorf(api.DiskLow, "the disk is full")
	}
	s.stored.Store(string(id)+"/"+string(section), len(data))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	event := api.WatchEvent{Kind: api.WatchSection, ID: bytes.Clone(id), Section: bytes.Clone(section), Data: bytes.Clone(data)}
	for _, w := range s.watchers {
		w <- api.WatchLine{Index: s.index, Events: []api.WatchEvent{event}}
	}
	return nil
}

func (s *sectionStore) Query(_ context.Context, id, section []byte) (int64, []byte, bool, error) {
	size, ok := s.stored.Load(string(id) + "/" + string(section))
	if !ok {
		return 0, nil, false, nil
	}
	return 1, make([]byte, size.(int)), true, nil
}

// invoke counts the reads of op 2 that say which consistency they want.
func (s *sectionStore) invoke(_ context.Context, r *wire.Request) (*wire.Response, error) {
	if r.Name == api.SectionGet && r.Meta.Get(api.MetaConsistency) == "leader" {
		s.invoked.Add(1)
	}
	if r.Name == api.Watch {
		return &wire.Response{Stream: s.watch}, nil
	}
	return &wire.Response{Data: []byte("{}")}, nil
}

func (s *sectionStore) watch(ctx context.Context, to *wire.Sink) error {
	lines := make(chan api.WatchLine, 1000)
	s.mu.Lock()
	lines <- api.WatchLine{Index: s.index, Begin: new(api.WatchBegin)}
	s.watchers = append(s.watchers, lines)
	s.mu.Unlock()
	for {
		select {
		case line := <-lines:
			text, err := json.Marshal(line)
			if err == nil {
				err = to.Send(append(text, '\n'))
			}
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// benched is a keeper for a load, and zeroctl's view of it.
func benched(t *testing.T) (*sectionStore, *fake) {
	t.Helper()
	s := new(sectionStore)
	server, err := transport.NewServer(transport.ServerConfig{
		Agent: s, Invoker: wire.Config{Handler: s.invoke},
		Hello: func(_ context.Context, caller wire.Principal, _ *wire.Request) (wire.Principal, *wire.Response, error) {
			return caller, &wire.Response{Data: []byte("{}")}, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(ctx, l) }) // the context's end
	t.Cleanup(func() { cancel(); serving.Wait() })
	follower := api.Member{Name: "k1", Address: "127.0.0.1:1"}
	leader := api.Member{Name: "k2", Address: l.Addr().String(), Leader: true}
	return s, &fake{handlers: map[string]handler{api.MemberList: say(api.MemberListAnswer{Members: []api.Member{follower, leader}})}}
}

func TestBench(t *testing.T) {
	s, f := benched(t)
	short := []string{"--clients", "4", "--keys", "20", "--size", "100", "--duration", "500ms", "--warmup", "10ms"}
	got := run{fake: f}.do(append([]string{"bench", "mixed", "--reads", "50", "-o", "json"}, short...)...)
	var report bench.Report
	if err := json.Unmarshal([]byte(got.out), &report); err != nil || got.code != 0 {
		t.Fatalf("exit %d, %v: %s%s", got.code, err, got.out, got.err)
	}
	if report.Put == nil || report.Get == nil || report.Put.Count == 0 || report.Get.Count == 0 || len(report.Errors) > 0 {
		t.Errorf("%+v", report)
	}
	stored := 0
	s.stored.Range(func(key, size any) bool {
		stored++
		return strings.HasPrefix(key.(string), bench.KeyPrefix+"/") && size == 100
	})
	if stored != 20 {
		t.Errorf("%d sections, want 20 of 100 bytes", stored)
	}

	got = run{fake: f}.do(append([]string{"bench", "put"}, short...)...)
	if got.code != 0 || !strings.Contains(got.out, "p99.9") || !strings.Contains(got.out, "#") {
		t.Errorf("exit %d: %s%s", got.code, got.out, got.err)
	}
	got = run{fake: f}.do(append([]string{"bench", "get", "--consistency", "leader"}, short...)...)
	if got.code != 0 || s.invoked.Load() == 0 {
		t.Errorf("--consistency leader: exit %d, %d reads by op 2: %s%s", got.code, s.invoked.Load(), got.out, got.err)
	}
	s.full.Store(true)
	got = run{fake: f}.do(append([]string{"bench", "put"}, short...)...)
	if got.code != ExitFailed || !strings.Contains(got.out, "the disk is full") || !strings.Contains(got.err, "no request was answered") {
		t.Errorf("with a full disk: exit %d: %s%s", got.code, got.out, got.err)
	}
}

func TestBenchWatch(t *testing.T) {
	_, f := benched(t)
	f.handlers[api.MemberList] = onlyLeader(t, f.handlers[api.MemberList])
	got := run{fake: f}.do("bench", "watch", "--clients", "3", "--rate", "200", "--duration", "1s", "--warmup", "10ms", "-o", "json")
	var report bench.Report
	if err := json.Unmarshal([]byte(got.out), &report); err != nil || got.code != 0 {
		t.Fatalf("exit %d, %v: %s%s", got.code, err, got.out, got.err)
	}
	if report.Watch == nil || report.Watch.Count == 0 || report.Watch.Count%3 != 0 || len(report.Errors) > 0 {
		t.Errorf("%+v", report)
	}
}

// onlyLeader leaves the members out that are not there.
func onlyLeader(t *testing.T, list handler) handler {
	t.Helper()
	answer, err := list(nil)
	if err != nil {
		t.Fatal(err)
	}
	members := answer.(api.MemberListAnswer).Members
	return say(api.MemberListAnswer{Members: members[len(members)-1:]})
}

func TestBenchUsage(t *testing.T) {
	for _, args := range [][]string{{"put", "--clients", "0"}, {"get", "--consistency", "eventual"}, {"mixed", "--reads", "101"}, {"put", "--size", "1000000"}, {"watch", "--size", "1"}} {
		if got := (run{fake: healthy()}).do(append([]string{"bench"}, args...)...); got.code != ExitUsage {
			t.Errorf("%v: exit %d: %s", args, got.code, got.err)
		}
	}
}

// TestBenchClean deletes what loads left, page by page, and nothing else.
func TestBenchClean(t *testing.T) {
	f := healthy()
	left := 300
	f.handlers[api.SectionList] = func(body []byte) (any, error) {
		var r api.SectionListRequest
		if err := json.Unmarshal(body, &r); err != nil || string(r.Prefix) != bench.KeyPrefix {
			t.Errorf("asked for %s, %v", body, err)
		}
		answer := api.SectionListAnswer{}
		for i := range min(left, r.Limit) {
			answer.Sections = append(answer.Sections, api.SectionInfo{ID: []byte(bench.KeyPrefix), Section: []byte{byte(i)}})
		}
		return answer, nil
	}
	f.handlers[api.SectionUpdate] = func(body []byte) (any, error) {
		var r api.SectionUpdateRequest
		if err := json.Unmarshal(body, &r); err != nil {
			return nil, err
		}
		for i, c := range r.Changes {
			if c.Do != api.DoDelete || string(c.ID) != bench.KeyPrefix || !bytes.Equal(c.Section, []byte{byte(i)}) {
				t.Errorf("change %d is %+v", i, c)
			}
		}
		left -= len(r.Changes)
		return api.SectionUpdateAnswer{}, nil
	}
	if got := (run{fake: f}).do("bench", "clean"); got.code != 0 || left != 0 || !strings.Contains(got.out, "300 sections deleted") {
		t.Errorf("exit %d, %d are left: %s%s", got.code, left, got.out, got.err)
	}
	left = 1
	f.handlers[api.SectionUpdate] = refuse(api.DiskLow, "the disk is full")
	if got := (run{fake: f}).do("bench", "clean"); got.code == 0 || !strings.Contains(got.err, "after 0 sections") {
		t.Errorf("exit %d: %s", got.code, got.err)
	}
}
