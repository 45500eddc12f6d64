package replication

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// R29: only a lower redo log beside the same binary log shows older data files.
func TestRewound(t *testing.T) {
	last := Redo{Flushed: 5000, Position: "0-1-9"}
	for name, test := range map[string]struct {
		redo     uint64
		position string
		want     bool
	}{
		"a plain restart":            {5000, "0-1-9", false},
		"older data files":           {4000, "0-1-9", true},
		"an older image of both":     {4000, "0-1-5", false},
		"a clone":                    {4000, "", false},
		"a server that does not say": {0, "0-1-9", false},
	} {
		if got, err := last.Rewound(mysql.State{RedoCurrent: test.redo, GTIDBinlogPos: test.position}); err != nil || got != test.want {
			t.Errorf("%s: rewound is %v", name, got)
		}
	}
	if _, err := last.Rewound(mysql.State{GTIDBinlogPos: "no position"}); err == nil {
		t.Error("an unreadable position was skipped")
	}
	for applied, want := range map[string]bool{"0-1-5": true, "0-1-9": false} {
		if got, err := last.Rewound(mysql.State{RedoCurrent: 9000, GTIDBinlogPos: "0-1-9", GTIDSlavePos: applied}); err != nil || got != want {
			t.Errorf("a replica's backup, restored to %s: rewound is %v", applied, got)
		}
	}
}

// R29: a crash loses commits only where the redo log was not flushed with each.
func TestCrashLoses(t *testing.T) {
	for _, test := range []struct {
		policy, boot, position string
		want                   bool
	}{{"1", "next", "0-1-12", false}, {"0", "same", "0-1-12", true}, {"0", "same", "0-1-9", false}, {"2", "same", "0-1-12", false}, {"2", "next", "0-1-12", true}} {
		last := Redo{Flushed: 4000, Current: 5000, Position: "0-1-9", Policy: test.policy, Boot: "same"}
		if got := last.CrashLoses(mysql.State{RedoCurrent: 5000, GTIDBinlogPos: test.position}, test.boot); got != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
