package main

import (
	"context"
	"testing"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestAWaitingPolicyIsTakenWhenTheBackupEnds(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for state, want := range map[string]bool{api.TaskRunning: false, api.TaskDone: true, api.TaskFailed: true} {
			run := &backupRun{id: "old", options: new(options), copied: make(chan struct{}, 1)}
			f := &policyFollower{host: &host{Env: new(daemon.Env)}, flags: run.options}
			f.current.Store(run)
			run.noteBackup(api.TaskReport{State: api.TaskRunning})
			run.noteBackup(api.TaskReport{State: state})
			ctx, cancel := context.WithTimeout(t.Context(), policyLook/2)
			looks := f.awaitLook(ctx, nil)
			cancel()
			if due := f.due(api.BackupOrder{ID: "new"}); looks != want || due != want {
				t.Errorf("a backup that is %s: looks %v, due %v", state, looks, due)
			}
		}
	})
}
