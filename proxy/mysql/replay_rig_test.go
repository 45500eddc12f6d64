package mysql

import (
	"bytes"
	"crypto/rand"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
)

// replayCaps lack CLIENT_NO_SCHEMA, under which a server ignores the database in the name of a table.
const replayCaps = rawCaps &^ packet.CapNoSchema

// linkCut resets the proxy's connection at the next request that contains a text.
type linkCut struct {
	at      string
	share   float64 // of the answer's first piece that still arrives; below 0, the request is lost too
	lingers bool    // the server does not notice
	then    func()  // runs before the reset
}

// replayRig is a proxy whose user has Replay and an application's privileges. One server plays every primary, because a
// lossless failover keeps all data.
type replayRig struct {
	*testProxy
	server *mariadb
	relay  string
	mark   *Confirmed
	fault  atomic.Pointer[linkCut]
	reign  atomic.Uint64

	telling sync.Mutex // the rig plays the keepers for peers
	peers   Replays
}

func newReplayRig(t *testing.T, schema string) *replayRig {
	t.Helper()
	a, _ := servers(t)
	a.exec(t, "CREATE USER teller IDENTIFIED BY 'teller'; GRANT SELECT, INSERT, UPDATE, DELETE, EXECUTE, CREATE, LOCK TABLES, CREATE TEMPORARY TABLES ON shop.* TO teller")
	if _, err := a.root.Exec(strings.Join(append(markers.Statements("teller", "%"), "USE shop", schema), ";")); err != nil {
		t.Fatal(err)
	}
	r := &replayRig{server: a, mark: &Confirmed{}}
	r.listen(t)
	r.testProxy = newProxy(t, "")
	r.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", BackendUser: "teller", BackendPassword: "teller", Replay: true})
	r.peers.AskWith(r.answerHeartbeat)
	r.changeGroup(func(g *Group) { g.Confirmed, g.Replays = r.mark, &r.peers })
	r.promote(t, "whole")
	return r
}

func (r *replayRig) changeGroup(change func(*Group)) {
	g, _ := r.dir.LookupGroup("main")
	change(&g)
	r.dir.setGroup(g)
}

// sever begins a failover.
func (r *replayRig) sever(t *testing.T) {
	r.gate.Hold()
	r.gate.Sever()
	if err := r.gate.Drain(t.Context()); err != nil {
		t.Error(err)
	}
}

// promote ends a failover. Another history than before stands for lost writes.
func (r *replayRig) promote(t *testing.T, history string) {
	r.promoteWith(t, history, api.ReplayHold{ID: rand.Text(), LeftMS: 60_000, CoversMS: 60_000})
}

func (r *replayRig) tell(hold api.ReplayHold) {
	r.telling.Lock()
	defer r.telling.Unlock()
	r.peers.Follow(hold)
}

// answerHeartbeat ends the hold when the replays have ended.
func (r *replayRig) answerHeartbeat() {
	r.telling.Lock()
	defer r.telling.Unlock()
	if !r.peers.Replaying() {
		r.peers.Follow(api.ReplayHold{})
	}
}

func (r *replayRig) promoteWith(t *testing.T, history string, hold api.ReplayHold) {
	r.tell(hold)
	n := r.reign.Add(1)
	primary := gate.Primary{Index: int(n), Address: r.relay, Generation: n}
	r.mark.Follow(primary, api.Confirmed{Era: "1", Lossless: history})
	if err := r.gate.Open(primary, forever); err != nil {
		t.Error(err)
	}
}

// awaitIdle waits until no session is still busy with a command whose answer its client already has.
func (r *replayRig) awaitIdle(t *testing.T) {
	eventually(t, "the sessions are idle", func() bool {
		for _, s := range r.all() {
			s.ctl.mu.Lock()
			idle := s.ctl.idle.waiting()
			s.ctl.mu.Unlock()
			if !idle {
				return false
			}
		}
		return true
	})
}

func (r *replayRig) failover(t *testing.T) {
	r.sever(t)
	r.promote(t, "whole")
}

// client logs in and runs statements, which have "|" between them.
func (r *replayRig) client(t *testing.T, script string) *rawClient {
	t.Helper()
	c := raw(t, r.addr, replayCaps)
	for text := range strings.SplitSeq(script, "|") {
		c.must(text)
	}
	return c
}

// counted reads zero_proxy_replays_total. The empty reason counts the replays.
func (r *replayRig) counted(t *testing.T, reason string) int {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(r.QueryMetrics())
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "zero_proxy_replays_total" && m.GetLabel()[0].GetValue() == reason {
				return int(m.GetCounter().GetValue())
			}
		}
	}
	t.Fatalf("no counter for %q", reason)
	return 0
}

func (r *replayRig) listen(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r.relay = ln.Addr().String()
	var wg sync.WaitGroup
	wg.Go(func() {
		var open []net.Conn
		for {
			in, err := ln.Accept()
			if err != nil {
				break
			}
			out, err := net.Dial("tcp", r.server.addr)
			if err != nil {
				in.Close()
				continue
			}
			open = append(open, in, out)
			r.carry(&wg, in.(*net.TCPConn), out)
		}
		for _, nc := range open {
			nc.Close()
		}
	})
	t.Cleanup(func() {
		ln.Close()
		wg.Wait()
	})
}

func (r *replayRig) carry(wg *sync.WaitGroup, in *net.TCPConn, out net.Conn) {
	var hit atomic.Pointer[linkCut]
	reset := func(f *linkCut) {
		if f.then != nil {
			f.then()
		}
		_ = in.SetLinger(0)
		in.Close()
	}
	wg.Go(func() {
		for buf := make([]byte, 16<<10); ; {
			n, err := in.Read(buf)
			if err != nil {
				if f := hit.Load(); f == nil || !f.lingers {
					out.Close()
				}
				return
			}
			if f := r.fault.Load(); f != nil && bytes.Contains(buf[:n], []byte(f.at)) && r.fault.CompareAndSwap(f, nil) {
				hit.Store(f)
				if f.share < 0 {
					reset(f)
					continue
				}
			}
			_, _ = out.Write(buf[:n])
		}
	})
	wg.Go(func() {
		defer in.Close()
		for buf := make([]byte, 16<<10); ; {
			n, err := out.Read(buf)
			if err != nil {
				return
			}
			if f := hit.Load(); f != nil && f.share >= 0 {
				_, _ = in.Write(buf[:int(float64(n)*f.share)])
				reset(f)
				return
			}
			_, _ = in.Write(buf[:n])
		}
	})
}
