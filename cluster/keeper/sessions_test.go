package keeper

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// TestSessionOfAnother: who uses the session of another client neither reads its
// answers nor takes its sequences, and is told when it is none of his.
func TestSessionOfAnother(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		put := func(id, session, seq, acked, data string) (version uint64, err error) {
			body, err := json.Marshal(api.SectionRequest{ID: []byte("of " + id), Section: []byte("s"), Data: []byte(data)})
			if err != nil {
				t.Fatal(err)
			}
			meta := wire.Meta{{Key: api.MetaSession, Value: session}, {Key: api.MetaSeq, Value: seq}, {Key: api.MetaAcked, Value: acked}}
			resp, err := f.client(api.HelloRequest{Role: api.RoleClient, ID: id}, nil).Call(within(t), api.SectionPut, meta, body)
			if err != nil {
				return 0, err
			}
			var answer api.SectionPutAnswer
			return answer.Version, json.Unmarshal(resp.Data, &answer)
		}
		for i, step := range []struct {
			id, seq, acked, data string
			version              uint64
		}{
			{"a", "1", "0", "1", 1},
			{"a", "1", "0", "1", 1}, // again, over another connection
			{"a", "2", "0", "2", 2},
			{"b", "3", "0", "x", 1},
			{"a", "3", "0", "3", 3}, // b did not take it
			{"b", "2", "0", "y", 2}, // and does not get the answer of a
		} {
			if version, err := put(step.id, "shared", step.seq, step.acked, step.data); err != nil || version != step.version {
				t.Errorf("step %d: version %d, %v, want %d", i, version, err, step.version)
			}
		}
		_, err := put("c", "shared", "4", "3", "z")
		wantCode(t, "a client that has acknowledged nothing", err, api.SessionGone)
	})
}

// TestSessionsOutliveAPause: a leader that stood still for longer than the idle time
// does not take that for idleness of its clients: they could reach nobody.
func TestSessionsOutliveAPause(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		k := f.leader().keeper.Load()
		if _, err := feature.Refused(f.leader().node.Propose(within(t), fsm.Header{Session: "s1", Seq: 1}, &fsm.PutSection{ID: "i"})); err != nil {
			t.Fatal(err)
		}
		w := sessionWatch{round: feature.Rounds{Interval: k.cfg.SessionIdle / 10}}
		now := time.Now()
		idle := func(after time.Duration) int {
			now = now.Add(after)
			return len(k.idleSessions(within(t), &w, now))
		}
		idle(0)
		if n := idle(2 * k.cfg.SessionIdle); n != 0 {
			t.Fatalf("%d sessions are idle, by a pause of the leader", n)
		}
		rounds := 0
		for ; idle(k.cfg.SessionIdle/10) == 0; rounds++ {
			if rounds > 20 {
				t.Fatal("nothing is ever idle")
			}
		}
		if rounds != 9 {
			t.Errorf("idle in round %d after the pause", rounds)
		}
	})
}
