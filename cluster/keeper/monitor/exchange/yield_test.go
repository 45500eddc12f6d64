package exchange

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

func TestEachSwitchDelaysRequestsOnce(t *testing.T) {
	y, start := switchYield{served: map[string]uint64{}}, time.Now()
	for _, c := range []struct {
		at, want time.Duration
		group    fsm.HostGroup
	}{
		{0, 0, fsm.HostGroup{Generation: 1, Step: fsm.StepIdle}},
		{0, 0, fsm.HostGroup{Generation: 2, Step: fsm.StepRequested, OpenSwitch: "a"}},
		{0, yieldFor, fsm.HostGroup{Generation: 2, Step: fsm.StepStopping, OpenSwitch: "a"}},
		{yieldFor / 2, yieldFor / 2, fsm.HostGroup{Generation: 2, Step: fsm.StepFencing, OpenSwitch: "a"}},
		{time.Second, 0, fsm.HostGroup{Generation: 2, Step: fsm.StepCatchingUp, OpenSwitch: "a"}},
		{time.Minute, yieldFor, fsm.HostGroup{Generation: 3, Step: fsm.StepFencing, OpenSwitch: "b"}},
	} {
		equal(t, y.left([]*fsm.HostGroup{&c.group}, start.Add(c.at)), c.want)
	}
}
