package replication

import (
	"context"
	"errors"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	primaryUUID = "11111111-71ca-11e1-9e33-c80aa9429562:"
	ownUUID     = "22222222-71ca-11e1-9e33-c80aa9429562:"
)

var (
	primaryAt     = api.Datasource{Address: "db1:3306"}
	primarySource = mysql.Source{Host: "db1", Port: 3306}
)

// replica is a MySQL replica with its primary. It follows whatever it is told to, as MySQL does.
type replica struct {
	*scene
	FollowDatabase
	RepairDatabase
	primaryHas string
	asked      int
}

func newReplica() *replica {
	r := &replica{scene: newScene(mysql.State{Reachable: true, Flavor: mysql.MySQL, ServerUUID: ownUUID[:36], Replication: &mysql.Replication{
		SourceHost: "db1", SourcePort: 3306, SourceUUID: primaryUUID[:36], IORunning: "Yes",
	}})}
	r.now.Seen.Flavor = mysql.MySQL
	return r
}

// follower is a new agent process.
func (r *replica) follower(t *testing.T, dir string) *Follower {
	env := r.env()
	env.Server, env.Keepers = r, r
	f := &Follower{Env: env, Database: r, Repairs: r, Restarts: &Restarts{Env: env}, Dir: dir}
	if err := f.LoadClaims(); err != nil {
		t.Fatal(err)
	}
	return f
}

func (r *replica) has(executed, retrieved, primaryHas string) mysql.State {
	s := &r.now.State
	s.GTIDBinlogState, s.GTIDSlavePos, s.Replication.Retrieved, r.primaryHas = executed, executed, retrieved, primaryHas
	return *s
}

func (r *replica) Probe(context.Context) (mysql.State, error) { return r.State(), nil }
func (r *replica) Recheck()                                   {}
func (r *replica) TakeBack(context.Context, string) error     { return mysql.ErrErrantData }

func (r *replica) Grants() []api.Grant {
	return []api.Grant{{Primary: primaryAt, Admission: &api.Admission{Started: 1}}}
}

func (r *replica) SaveErrant(context.Context, string, string) (string, error) { return "errant", nil }

func (r *replica) SourceState(context.Context, mysql.Source) (string, error) {
	r.asked++
	return r.primaryHas, nil
}

func (r *replica) StopReceiving(context.Context) (mysql.Received, error) {
	r.now.State.Replication.IORunning = "No"
	return mysql.Received{}, nil
}

func (r *replica) Follow(context.Context, mysql.Source) (mysql.Following, error) {
	r.now.State.Replication.IORunning = "Yes"
	return mysql.Following{}, nil
}

func TestErrantMySQLReplicaIsStopped(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newReplica()
		f := r.follower(t, t.TempDir())
		for _, last := range []string{"5", "6", "7"} {
			if f.StopErrant(t.Context(), primaryAt, r.has(primaryUUID+"1-"+last, primaryUUID+"4-"+last, primaryUUID+"1-"+last)) || r.asked != 1 {
				t.Fatalf("a good replica at %s: the primary was asked %d times", last, r.asked)
			}
		}
		if !f.StopErrant(t.Context(), primaryAt, r.has(primaryUUID+"1-7,"+ownUUID+"1", primaryUUID+"4-7", primaryUUID+"1-7")) {
			t.Fatal("an errant replica goes on")
		}
		if _, err := f.Follow(t.Context(), primarySource); !errors.Is(err, mysql.ErrErrant) || r.State().Replication.IORunning != "No" || f.errant.rebuild == "" {
			t.Errorf("Follow: %v, %+v", err, f.errant)
		}
	})
}

// An errant write can stop the applier before the agent compares. The reconcile loop then calls Follow, and never StopErrant.
func TestErrantMySQLReplicaWithoutApplierIsStopped(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newReplica()
		r.has(primaryUUID+"1-7,"+ownUUID+"1", primaryUUID+"1-8", primaryUUID+"1-8")
		if _, err := r.follower(t, t.TempDir()).Follow(t.Context(), primarySource); !needsRebuild(err) || r.State().Replication.IORunning != "No" {
			t.Errorf("Follow gives %v, and the receiver runs: %s", err, r.State().Replication.IORunning)
		}
	})
}

func TestFollowOnMySQL(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for _, c := range []struct {
			name, executed, primaryHas string
			want                       error
		}{
			{"no transaction anywhere", "", "", nil},
			{"a primary without transactions", ownUUID + "1", "", mysql.ErrErrant},
			{"a hole", primaryUUID + "1-3:5", primaryUUID + "1-9", nil},
			{"own transactions are lost", ownUUID + "1-3", ownUUID + "1-4", mysql.ErrPurged},
		} {
			r := newReplica()
			r.has(c.executed, "", c.primaryHas)
			if _, err := r.follower(t, t.TempDir()).Follow(t.Context(), primarySource); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", c.name, err, c.want)
			}
		}
	})
}

// The claim outlasts equal sets and the agent's process. A rebuild ends it.
func TestClaimedGTIDStaysErrant(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, dir := newReplica(), t.TempDir()
		if !r.follower(t, dir).StopErrant(t.Context(), primaryAt, r.has(primaryUUID+"1-6", primaryUUID+"1-5", primaryUUID+"1-5")) {
			t.Fatal("a replica with a claimed GTID goes on")
		}
		f := r.follower(t, dir)
		r.primaryHas = primaryUUID + "1-9"
		if _, err := f.Follow(t.Context(), primarySource); !needsRebuild(err) {
			t.Fatalf("Follow after the primary has used the number: %v", err)
		}
		if err := f.Ambiguous(); err == nil {
			t.Error("a copy of the server would count")
		}
		r.has(primaryUUID+"1-9", "", primaryUUID+"1-9")
		r.now.State.GTIDPurged = primaryUUID + "1-9"
		if err := f.Ambiguous(); err != nil {
			t.Errorf("after a rebuild: %v", err)
		}
		if _, err := f.Follow(t.Context(), primarySource); err != nil || f.claims != (claims{}) {
			t.Errorf("Follow after a rebuild: %v, %+v", err, f.claims)
		}
	})
}

// A failover interrupts the clone of an errant server, after the clone has deleted its binary logs.
func TestInterruptedCloneNeedsNoOperator(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newReplica()
		f, next := r.follower(t, t.TempDir()), mysql.Source{Host: "db2", Port: 3306}
		rebuildable := func(when string) {
			if why, unsaved := f.errant.Rebuild(r.now); why == "" || unsaved {
				t.Errorf("%s: rebuild %q, unsaved %v", when, why, unsaved)
			}
		}
		errant := r.has(primaryUUID+"1-7,"+ownUUID+"1", "", primaryUUID+"1-7")
		f.markErrant(t.Context(), errant, primarySource, errors.Join(mysql.ErrErrant, mysql.ErrErrantData))
		r.now.Memory.Primary = addressOf(next)
		emptied := r.has("", "", primaryUUID+"1-7")
		rebuildable("before the new primary is asked")
		f.markErrant(t.Context(), errant, next, mysql.ErrPurged)
		rebuildable("judged by its last state")
		f.errant.copies = maxCopies
		f.markErrant(t.Context(), emptied, next, mysql.ErrPurged)
		rebuildable("without data")
		f.markErrant(t.Context(), r.has(ownUUID+"1-2", "", primaryUUID+"1-7"), next, mysql.ErrErrant)
		if _, unsaved := f.errant.Rebuild(r.now); !unsaved {
			t.Error("a new errant transaction counts as saved")
		}
	})
}
