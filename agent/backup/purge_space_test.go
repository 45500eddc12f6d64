package backup

import (
	"testing"
	"time"
)

func TestOnlyAsManyFilesAsNeeded(t *testing.T) {
	logs := serverLogs{{size: 10}, {size: 10}, {size: 10, written: time.Now().Add(time.Hour)}, {size: 4}}
	for want, plan := range map[Shortage]struct {
		files  int
		rotate bool
	}{
		{Bytes: 10}: {1, false}, {Bytes: 11}: {2, false}, {Bytes: 30, Tail: 4}: {3, false}, {Bytes: 30, Tail: 99}: {2, false},
		{Bytes: 31, RotateAt: 5}: {3, false}, {Bytes: 31, RotateAt: 4}: {3, true},
	} {
		if files, rotate := logs.surplus(want), logs.needRotation(want); files != plan.files || rotate != plan.rotate {
			t.Errorf("%+v: %d files, rotation %v; want %+v", want, files, rotate, plan)
		}
	}
}
