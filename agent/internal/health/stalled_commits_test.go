package health

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestCommitStall(t *testing.T) {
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
			var s commitStall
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
