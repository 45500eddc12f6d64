package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

func TestStandstill(t *testing.T) {
	commit := func(query, work uint64, on string) mysql.Commit {
		return mysql.Commit{Query: query, For: on, Work: work, Measured: true}
	}
	look := func(written uint64, list ...mysql.Commit) *mysql.Commits {
		return &mysql.Commits{List: list, Written: written}
	}
	disk, room, lock := mysql.WaitsForDisk, mysql.WaitsForRoom, mysql.WaitsForLock
	unmeasured := look(0, commit(1, 0, disk))
	unmeasured.List[0].Measured = false
	for _, test := range []struct {
		name         string
		looks        []*mysql.Commits // 2 s apart
		still, fatal time.Duration
	}{
		{"nothing is written", []*mysql.Commits{look(0), look(0), look(0), look(0)}, 0, 0},
		{"the disk is frozen", []*mysql.Commits{look(7, commit(1, 5, disk)), look(7, commit(1, 5, disk), commit(2, 1, disk)), look(7, commit(1, 5, disk), commit(2, 1, disk))}, 4 * time.Second, 4 * time.Second},
		{"overloaded: each commit ends", []*mysql.Commits{look(7, commit(1, 5, disk)), look(7, commit(2, 5, disk)), look(7, commit(3, 5, disk)), look(7, commit(4, 5, disk))}, 0, 0},
		{"a large one is at work", []*mysql.Commits{look(7, commit(1, 5, disk)), look(7, commit(1, 6, disk)), look(7, commit(1, 7, disk)), look(7, commit(1, 8, disk))}, 6 * time.Second, 0},
		{"the disk is slow, and writes", []*mysql.Commits{look(7, commit(1, 5, disk)), look(8, commit(1, 5, disk)), look(9, commit(1, 5, disk)), look(10, commit(1, 5, disk))}, 6 * time.Second, 0},
		{"the volume is full, and another file is written", []*mysql.Commits{look(7, commit(1, 5, room)), look(8, commit(1, 5, room)), look(9, commit(1, 5, room))}, 4 * time.Second, 4 * time.Second},
		{"a backup holds the lock", []*mysql.Commits{look(7, commit(1, 5, lock)), look(8, commit(1, 5, lock)), look(9, commit(1, 5, lock))}, 4 * time.Second, 0},
		{"the backup ends, the disk hangs", []*mysql.Commits{look(7, commit(1, 5, lock)), look(7, commit(1, 5, lock)), look(7, commit(1, 5, lock)), look(7, commit(1, 5, disk))}, 0, 0},
		{"nobody sees whether the server works", []*mysql.Commits{unmeasured, unmeasured, unmeasured}, 4 * time.Second, 0},
		{"a look that saw no commits", []*mysql.Commits{look(7, commit(1, 5, room)), look(7, commit(1, 5, room)), look(7, commit(1, 5, room)), look(7)}, 0, 0},
		{"one that did not look", []*mysql.Commits{look(7, commit(1, 5, room)), look(7, commit(1, 5, room)), nil, look(7, commit(1, 5, room))}, 6 * time.Second, 6 * time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			var s standstill
			now := time.Now()
			for i, seen := range test.looks {
				if i > 0 {
					now = now.Add(2 * time.Second)
				}
				s.look(now, seen)
			}
			if still, fatal := s.duration(now), s.broken(now); still != test.still || fatal != test.fatal {
				t.Errorf("stands still for %v, a reason for a failover for %v; want %v, %v", still, fatal, test.still, test.fatal)
			}
			if d := s.duration(now.Add(time.Minute)); d != 0 {
				t.Errorf("after a pause of this agent: %v", d)
			}
		})
	}
}

// TestStandstillIsReported: the alarm names the session in the way; only what a lock does
// not explain is told to the keepers, and lets a failover's fence kill at once.
func TestStandstillIsReported(t *testing.T) {
	for on, says := range map[string]string{mysql.WaitsForLock: "session 6 of backup", mysql.WaitsForRoom: "Make room there", mysql.WaitsForDisk: "does not write"} {
		t.Run(on, func(t *testing.T) {
			k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
			state := fenced()
			state.Commits = &mysql.Commits{List: []mysql.Commit{{Query: 1, For: on, Measured: true}}, Blockers: "session 6 of backup"}
			r := newRig(t, state)
			r.run(k)
			looks := r.db.called("State")
			eventually(t, "it was looked at", func() bool { return r.db.called("State") > looks+2*muteLooks })
			if alarm := k.last().Alarm; alarm != "" {
				t.Errorf("an alarm after a moment: %s", alarm)
			}
			r.mu.Lock()
			r.still.since, r.still.worked = r.still.since.Add(-2*hangsAfter), r.still.worked.Add(-2*hangsAfter) // so long ago
			r.mu.Unlock()
			eventually(t, "a person is told", func() bool { return strings.Contains(k.last().Alarm, says) })
			if told := k.last().StalledMS > 0; told != (on != mysql.WaitsForLock) || r.hangs() != told {
				t.Errorf("told the keepers: %d ms; the fence does not wait: %v", k.last().StalledMS, r.hangs())
			}
			r.db.set(func() { r.db.state.Commits = &mysql.Commits{} })
			eventually(t, "the alarm is over", func() bool { return k.last().Alarm == "" && k.last().StalledMS == 0 })
		})
	}
}
