package switching

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// A switch allows extra time for a candidate's failsafe promise to expire (R13). It ignores the group's settings: an agent without
// keepers uses older settings, and a wiped agent waits too.

// prepareTimeout sets a short timeout for one of several candidates. more extends the timeout when the candidate reports a promise.
func (d *driver) prepareTimeout(ctx context.Context, s *fsm.Switch) (_ context.Context, more, stop func()) {
	if !s.Any {
		return ctx, func() {}, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(d.Waits.Grace, cancel)
	return ctx, func() { timer.Reset(d.Waits.Grace + d.Times.Promise) }, func() { timer.Stop(); cancel() }
}

// outlivePromise waits for a candidate's promise to expire (R13), at most for the longest possible promise. It returns
// err, so that the caller retries.
func (d *driver) outlivePromise(ctx context.Context, address string, err error, more func()) error {
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code != api.PromiseAlive {
		return err
	}
	var data api.PromiseAliveData
	if json.Unmarshal([]byte(e.Data), &data) != nil || data.WaitMS <= 0 {
		return err
	}
	more()
	left := min(time.Duration(min(data.WaitMS, d.Times.Promise.Milliseconds()))*time.Millisecond, d.Times.Promise)
	d.Env.Log.Info("a candidate waits for the end of its failsafe promise", "switch", d.id, "datasource", address, "wait", left)
	wait.Sleep(ctx, left)
	return err
}
