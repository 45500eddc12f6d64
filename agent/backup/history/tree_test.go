package history

import (
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
)

// After a gap in the sequence numbers, only the first GTID says where a run begins.
func TestRunsNeedAReadableFirstGTID(t *testing.T) {
	segment := backup.Segment{ServerID: 1, Before: "0-1-5", After: "0-1-109", FirstGTID: "0-1-100", LastGTID: "0-1-109", Transactions: 10}
	if runs, ok := runsOf(piece{Segment: &segment}); !ok || len(runs) != 1 || runs[0].first != 100 {
		t.Errorf("a sound manifest: %+v, %t", runs, ok)
	}
	segment.FirstGTID = "0-1-"
	if runs, ok := runsOf(piece{Segment: &segment}); ok {
		t.Errorf("the runs are guessed, and the segment is not read: %+v", runs)
	}
}
