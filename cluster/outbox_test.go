package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// heldReading is a log whose next reading of one entry waits.
type heldReading struct {
	raft.LogStore
	mu            sync.Mutex
	index         uint64
	reached, open chan struct{}
}

// hold has the next reading of an entry wait until open is closed; reached says that it does.
func (h *heldReading) hold(index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.index, h.reached, h.open = index, make(chan struct{}), make(chan struct{})
}

func (h *heldReading) GetLog(index uint64, l *raft.Log) error {
	h.mu.Lock()
	held := index != 0 && index == h.index
	if held {
		h.index = 0
	}
	h.mu.Unlock()
	if held {
		close(h.reached)
		<-h.open
	}
	return h.LogStore.GetLog(index, l)
}

// sending is one try of raft's to send entries, and what came of it.
type sending struct {
	request raft.AppendEntriesRequest
	err     error
}

// watchedTransport tells what entries raft sends.
type watchedTransport struct {
	raftTransport
	tries chan sending
}

func (w watchedTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := w.raftTransport.AppendEntries(id, target, args, resp)
	if len(args.Entries) > 0 {
		w.tries <- sending{*args, err}
	}
	return err
}

// duel is raft with all that stands round it, and one other voter, which the test plays.
type duel struct {
	raft  *raft.Raft
	log   *heldReading
	tries chan sending
	other *raft.NetworkTransport
	at    raft.ServerAddress // of raft
}

// answering fills in what a voter says to AppendEntries.
type answering func(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse)

func agree(_ *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) { resp.Success = true }

// plainTransport is raft's own; whoever asks for it closes it.
func plainTransport(t *testing.T) *raft.NetworkTransport {
	t.Helper()
	l, err := simnet.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Stream: bareStream{l}, MaxPool: 3, Timeout: time.Minute, Logger: hclog.NewNullLogger()})
}

// bareStream carries raft's messages without a preamble.
type bareStream struct{ net.Listener }

func (bareStream) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return simnet.Dial(context.Background(), string(address))
}

// newDuel returns when raft leads.
func newDuel(t *testing.T, answer answering) *duel {
	t.Helper()
	own, other := plainTransport(t), plainTransport(t)
	c := raft.DefaultConfig()
	c.LocalID, c.Logger, c.MaxAppendEntries = "own", hclog.NewNullLogger(), maxAppendEntries
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout, c.CommitTimeout = time.Minute, time.Minute, time.Minute, testTiming.Commit // it is told to begin
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	servers := []raft.Server{{ID: "own", Address: own.LocalAddr()}, {ID: "other", Address: other.LocalAddr()}}
	if err := raft.BootstrapCluster(c, store, store, snapshots, own, raft.Configuration{Servers: servers}); err != nil {
		t.Fatal(err)
	}
	n, dead := new(Node), make(chan struct{})
	leads := func() bool { _, state := n.termAndState(); return state == raft.Leader }
	behind := newWriteBehind(store, leads, dead)
	keep := &retained{LogStore: behind}
	in := &inbox{requests: make(chan raft.RPC), state: n.termAndState, applied: func() uint64 { return 0 }, dead: dead}
	beats := &heartbeats{StableStore: store, inbox: in}
	d := &duel{log: &heldReading{LogStore: keep}, tries: make(chan sending, 1024), other: other, at: own.LocalAddr()}
	var err error
	d.raft, err = raft.NewRaft(c, new(raft.MockFSM), d.log, beats, snapshots, watchedTransport{raftTransport{own, keep, behind, new(progress), beats, nil, nil}, d.tries})
	if err != nil {
		t.Fatal(err)
	}
	n.live.Store(d.raft)
	var running sync.WaitGroup
	running.Go(func() { in.pass(own.Consumer()) })
	running.Go(func() { vote(other, answer, dead) })
	t.Cleanup(func() {
		if err := d.raft.Shutdown().Error(); err != nil {
			t.Error(err)
		}
		close(dead)
		for _, trans := range []*raft.NetworkTransport{own, other} {
			_ = trans.Close() // its only error is none
			trans.CloseStreams()
		}
		running.Wait()
		behind.writer.Wait()
	})
	if err := other.TimeoutNow("own", d.at, &raft.TimeoutNowRequest{RPCHeader: headerOf(other)}, new(raft.TimeoutNowResponse)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it leads", leads)
	return d
}

// headerOf begins the requests of the voter that the test plays.
func headerOf(other *raft.NetworkTransport) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("other"), Addr: []byte(other.LocalAddr())}
}

// vote plays a voter that has everybody elected.
func vote(trans *raft.NetworkTransport, answer answering, dead <-chan struct{}) {
	for {
		select {
		case rpc := <-trans.Consumer():
			switch req := rpc.Command.(type) {
			case *raft.RequestPreVoteRequest:
				rpc.Respond(&raft.RequestPreVoteResponse{Term: req.Term, Granted: true}, nil)
			case *raft.RequestVoteRequest:
				rpc.Respond(&raft.RequestVoteResponse{Term: req.Term, Granted: true}, nil)
			case *raft.AppendEntriesRequest:
				resp := &raft.AppendEntriesResponse{Term: req.Term}
				answer(req, resp)
				rpc.Respond(resp, nil)
			}
		case <-dead:
			return
		}
	}
}

// A leader is deposed while it reads what to send: it has read its own entry and goes on
// with its successor's. Nobody may get that.
func TestDeposedLeaderSendsNoMixture(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		d := newDuel(t, agree)
		if err := d.raft.Apply([]byte("own"), time.Second).Error(); err != nil {
			t.Fatal(err)
		}
		last, term := d.raft.LastIndex(), d.raft.CurrentTerm()
		d.log.hold(last + 1)
		d.raft.Apply([]byte("own, the next"), time.Second)
		<-d.log.reached
		for len(d.tries) > 0 {
			<-d.tries
		}
		next := raft.AppendEntriesRequest{
			RPCHeader: headerOf(d.other), Term: term + 1, PrevLogEntry: last - 1, PrevLogTerm: term,
			Entries: []*raft.Log{{Index: last, Term: term + 1, Data: []byte("other")}, {Index: last + 1, Term: term + 1, Data: []byte("other, the next")}},
		}
		var resp raft.AppendEntriesResponse
		if err := d.other.AppendEntries("own", d.at, &next, &resp); err != nil || !resp.Success {
			t.Fatalf("the old leader does not follow the next one: %+v, %v", resp, err)
		}
		close(d.log.open)
		try := <-d.tries
		if r := try.request; r.Term != term || r.PrevLogTerm != term || r.Entries[0].Term != term+1 {
			t.Fatalf("raft does not mix the logs any more: %+v. Then the look at the term may have become needless", r)
		}
		if !errors.Is(try.err, errTermOver) {
			t.Errorf("entry %d of term %d was sent behind entry %d of term %d: %v", last+1, term+1, last, term, try.err)
		}
	})
}

// Entries and snapshots are sent only in their term, heartbeats always.
func TestNothingOfAnOldTermIsSent(t *testing.T) {
	h := &heartbeats{StableStore: raft.NewInmemStore()}
	if err := h.SetUint64([]byte("CurrentTerm"), 6); err != nil {
		t.Fatal(err)
	}
	trans := raftTransport{heartbeats: h}
	if err := trans.AppendEntries("f", "", &raft.AppendEntriesRequest{Term: 5, Entries: commands(1)}, nil); !errors.Is(err, errTermOver) {
		t.Errorf("entries: %v", err)
	}
	if err := trans.InstallSnapshot("f", "", &raft.InstallSnapshotRequest{Term: 5}, nil, nil); !errors.Is(err, errTermOver) {
		t.Errorf("a snapshot: %v", err)
	}
	if !h.mayAppend(&raft.AppendEntriesRequest{Term: 5}) || !h.mayAppend(&raft.AppendEntriesRequest{Term: 6, Entries: commands(1)}) {
		t.Error("a heartbeat, or an entry of this term, is held back")
	}
}

// A follower was away while large entries were written. They come in requests that a slow link
// carries in time, and go on behind the last that was taken when one is refused.
func TestLargeEntriesComeInParts(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var last, requests, largest atomic.Int64
		away := make(chan struct{})
		d := newDuel(t, func(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
			if len(req.Entries) == 0 {
				resp.Success = true
				return
			}
			if req.Entries[0].Type == raft.LogCommand {
				<-away
			}
			size := 0
			for _, l := range req.Entries {
				size += len(l.Data)
			}
			largest.Store(max(largest.Load(), int64(size)))
			resp.LastLog = uint64(last.Load())
			if requests.Add(1) == 6 || req.Entries[0].Index > resp.LastLog+1 && resp.LastLog > 0 {
				return
			}
			last.Store(int64(req.Entries[len(req.Entries)-1].Index))
			resp.Success = true
		})
		data := make([]byte, maxAppend*2/5)
		var written []raft.ApplyFuture
		for range 30 {
			written = append(written, d.raft.Apply(data, 0))
		}
		eventually(t, "the leader has them", func() bool { return d.raft.LastIndex() > uint64(len(written)) })
		close(away)
		for _, f := range written {
			if err := f.Error(); err != nil {
				t.Fatal(err)
			}
		}
		if at := uint64(last.Load()); at != d.raft.LastIndex() {
			t.Errorf("the follower has entries up to %d, the leader up to %d", at, d.raft.LastIndex())
		}
		if largest.Load() > maxAppend {
			t.Errorf("a request had %d bytes", largest.Load())
		}
		if requests.Load() > 40 {
			t.Errorf("%d requests: entries were sent again and again", requests.Load())
		}
	})
}

// However large, one entry is sent.
func TestParts(t *testing.T) {
	entries := commands(5, 6, 7, 8)
	entries[1].Data = make([]byte, maxAppend+1)
	var got []string
	for part := range parts(&raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 4, PrevLogTerm: 2, LeaderCommitIndex: 9, Entries: entries}) {
		if part.Term != 3 || part.LeaderCommitIndex != 9 {
			t.Errorf("a part of another request: %+v", part)
		}
		got = append(got, fmt.Sprintf("%d (%d): %d", part.PrevLogEntry, part.PrevLogTerm, len(part.Entries)))
	}
	if want := []string{"4 (2): 1", "5 (1): 1", "6 (1): 2"}; !slices.Equal(got, want) {
		t.Errorf("parts behind entry (term): entries: %q, want %q", got, want)
	}
}

// Large entries are sent where the follower's log fits; until that is known it is only asked.
func TestLargeEntriesWait(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		own, other := plainTransport(t), plainTransport(t)
		dead := make(chan struct{})
		seen := make(chan string, 8)
		var fits atomic.Bool
		var running sync.WaitGroup
		running.Go(func() {
			vote(other, func(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
				seen <- fmt.Sprintf("%d entries behind %d", len(req.Entries), req.PrevLogEntry)
				resp.Success = fits.Load()
			}, dead)
		})
		defer func() {
			close(dead)
			for _, trans := range []*raft.NetworkTransport{own, other} {
				_ = trans.Close() // its only error is none
				trans.CloseStreams()
			}
			running.Wait()
		}()
		beats := &heartbeats{StableStore: raft.NewInmemStore()}
		if err := beats.SetUint64([]byte("CurrentTerm"), 3); err != nil {
			t.Fatal(err)
		}
		trans := raftTransport{NetworkTransport: own, behind: newWriteBehind(raft.NewInmemStore(), func() bool { return true }, dead), progress: new(progress), heartbeats: beats}
		send := func(entry *raft.Log, want ...string) {
			t.Helper()
			var resp raft.AppendEntriesResponse
			err := trans.AppendEntries("other", other.LocalAddr(), &raft.AppendEntriesRequest{RPCHeader: headerOf(own), Term: 3, PrevLogEntry: entry.Index - 1, PrevLogTerm: 2, Entries: []*raft.Log{entry}}, &resp)
			if err != nil || resp.Success != fits.Load() {
				t.Fatalf("%+v, %v", resp, err)
			}
			for _, w := range want {
				if got := <-seen; got != w {
					t.Errorf("the follower got %s, want %s", got, w)
				}
			}
			if len(seen) > 0 {
				t.Errorf("and then %s", <-seen)
			}
		}
		large := make([]byte, maxUnasked+1)
		send(&raft.Log{Index: 8, Term: 3, Data: large}, "0 entries behind 7")
		send(&raft.Log{Index: 7, Term: 3}, "1 entries behind 6")
		fits.Store(true)
		send(&raft.Log{Index: 6, Term: 3, Data: large}, "0 entries behind 5", "1 entries behind 5")
		send(&raft.Log{Index: 7, Term: 3, Data: large}, "1 entries behind 6")
	})
}
