package fsm

import (
	"fmt"
	"testing"
)

// wantOwner checks a client's node, or why the client is offline.
func (r *rig) wantOwner(client, want string) {
	r.t.Helper()
	if c := r.m.State().Client(client); c.Login.NodeID+c.Ended != want {
		r.t.Fatalf("client %s: login %+v, ended %q, want %s", client, c.Login, c.Ended, want)
	}
}

func TestLateCommandsLeaveTheNewestLogin(t *testing.T) {
	r := newRig(t).withTunnels()
	r.do(0, loginAt("a", "n1", 1))
	newest := r.do(0, loginAt("a", "n2", 3))
	r.do(CodeConflict, loginAt("a", "n1", 2))
	r.do(0, &LogoutClient{ID: "a", ConnectionID: "1"})
	r.do(0, &EndNode{ID: "n1", ConnectionID: "first"})
	r.do(CodeStaleGeneration, loginAt("a", "n1", 4))
	r.wantOwner("a", "n2")
	if again := r.do(0, loginAt("a", "n2", 3)); string(again.Data) != fmt.Sprint(newest.Index) {
		t.Errorf("a repeated login has the epoch %s, want %d", again.Data, newest.Index)
	}
	r.do(0, &KickClient{Client: "tunnel-a"})
	r.do(CodeConflict, &KickClient{Client: "a"})
	r.do(CodeConflict, loginAt("a", "n2", 3))
	r.do(0, &LogoutClient{ID: "a", ConnectionID: "3"})
	r.wantOwner("a", EndedKicked)
}

func TestAnotherProcessTakesOver(t *testing.T) {
	r := newRig(t).withTunnels()
	r.do(0, loginAt("a", "n1", 100))
	for i := range uint64(2 * maxAttempts) {
		login := loginAt("a", "n2", i)
		login.Login.Instance = fmt.Sprint("process", i)
		r.do(0, login)
		if i < maxAttempts-1 {
			r.do(CodeConflict, loginAt("a", "n1", 99))
		}
	}
	r.wantOwner("a", "n2")
	if n := len(r.m.State().Client("a").Attempts); n != maxAttempts {
		t.Errorf("%d processes are remembered", n)
	}
}

// A refusal after a write would halt the keeper.
func TestRefusalsInASharedEntry(t *testing.T) {
	r := newRig(t).withTunnels()
	r.do(0, loginAt("a", "n1", 2))
	twin := newClient("d")
	twin.TunnelID = "tunnel-c"
	var parts [][]byte
	for _, c := range []Command{newClient("c"), twin, newClient("tunnel-a"), loginAt("a", "n2", 1), loginAt("x", "n1", 1), loginAt("y", "n9", 1), &LogoutClient{ID: "z"}, loginAt("b", "n2", 1)} {
		parts = append(parts, encode(t, Header{}, c))
	}
	results, err := r.m.ApplyAll(r.index+1, r.term, Join(parts))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []uint16{0, CodeConflict, CodeConflict, CodeConflict, CodeUnauthenticated, CodeStaleGeneration, 0, 0} {
		if results[i].Code != want {
			t.Errorf("command %d: %+v, want code %d", i, results[i], want)
		}
	}
	r.wantOwner("b", "n2")
}
