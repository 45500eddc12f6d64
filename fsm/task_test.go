package fsm

import (
	"fmt"
	"testing"
)

func (r *rig) startClone(code uint16, address string) TaskKey {
	r.t.Helper()
	result := r.do(code, &StartTask{Group: "g1", Generation: r.m.State().Group("g1").Generation, Address: address, Kind: TaskClone, Donor: "b:1", By: "me"})
	return TaskKey{address, TaskClone, string(result.Data)}
}

func (r *rig) recordTask(k TaskKey, reported bool, state string) *Task {
	r.t.Helper()
	r.do(0, &RecordTask{Group: "g1", Key: k, Reported: reported, Outcome: Outcome{State: state, Phase: "copy", Bytes: 7}})
	return r.m.State().Task(k)
}

// clonesAndBackups is the chapter of feature level 6.
func clonesAndBackups(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 6})
	r.do(0, &RaiseFeatureLevel{Level: 6})
	auto := group("g1", "a:1", "b:1")
	auto.Settings.AutoClone = true
	r.publish(0, auto, group("g2", "c:1"))
	r.do(0, &WithdrawTask{Key: r.startClone(0, "a:1")})
	r.recordTask(r.startClone(0, "a:1"), true, TaskDone)
	r.recordTask(TaskKey{"b:1", TaskBackup, "nightly"}, true, TaskRunning)
}

func TestTaskLife(t *testing.T) {
	r := story(t)
	r.do(CodeSwitchInProgress, &StartTask{Group: "g1", Address: "a:1", Kind: TaskClone})
	r.do(CodeBadRequest, &StartTask{Group: "g1", Address: "a:1", Kind: "other"})
	r.startClone(CodeKeyMissing, "c:1")
	k := r.startClone(0, "a:1")
	r.startClone(CodeTaskInProgress, "b:1")
	r.do(CodeBadRequest, &RecordTask{Group: "g1", Key: k, Reported: true})
	for _, step := range []struct {
		reported   bool
		says, want string
	}{{false, TaskLost, TaskLost}, {true, TaskRunning, TaskRunning}, {true, TaskDone, TaskDone}, {false, TaskLost, TaskDone}} {
		if row := r.recordTask(k, step.reported, step.says); row.Outcome.State != step.want || row.By != "me" || row.Running() != (row.Ended == 0) {
			t.Errorf("after %+v: %+v", step, row)
		}
	}
	r.do(0, &WithdrawTask{Key: k})
	if r.m.State().Task(k) == nil {
		t.Error("a reported task was withdrawn")
	}
}

func TestTasksAreBounded(t *testing.T) {
	r := story(t)
	var last TaskKey
	for i := range 2 * keptTasks {
		last = r.recordTask(TaskKey{"a:1", TaskClone, fmt.Sprint(i)}, true, TaskDone).Key
	}
	for range 2 * keptTasks {
		r.recordTask(r.startClone(0, "a:1"), false, TaskFailed)
	}
	state := r.m.State()
	if n := len(state.Tasks(state.Group("g1"))); n != 2*keptTasks+1 || state.Task(last) == nil {
		t.Errorf("%d tasks are left, and the last report is %v", n, state.Task(last))
	}
	r.publish(0, group("g1", "b:1"), group("g2", "c:1"))
	r.recordTask(TaskKey{"b:1", TaskBackup, "nightly"}, true, TaskDone)
	if r.m.State().Task(last) != nil {
		t.Error("a removed datasource keeps its tasks")
	}
}
