package groups

import (
	"context"
	"errors"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/switches"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// run has the keepers restart the servers, or joins the rolling restart that they drive already.
func (r *rollingRestart) run(ctx context.Context) error {
	record, err := r.record(ctx)
	switch running := record.State == api.TaskRunning; {
	case err != nil && !tooOld(err) && exit.APICode(err) != api.KeyMissing:
		return err
	case running && r.DryRun:
		return api.Errorf(api.TaskInProgress, "a rolling restart of %s is running: `zeroctl work` shows it", r.Group)
	case running:
		r.app.Printer.Warn("%s has begun a rolling restart already: this command only follows it, and restarts no server a second time", record.By)
		return r.followKeepers(ctx, record)
	}
	plan, err := r.awaitCalm(ctx)
	if err != nil {
		return err
	}
	if err := r.check(ctx, plan); err != nil || r.DryRun || len(r.Left) == 0 {
		return err
	}
	request := api.GroupRestartRequest{
		HostGroup: r.Group, Reason: r.reason, WaitMS: max(r.limit.Milliseconds(), 1),
		AllowLast: r.allowLast, AcceptDifferences: r.accept, CloseLockHolders: r.closeLocks,
	}
	if r.resumed {
		request.Before = r.since
	}
	var begun api.RollingRestart
	switch err := r.app.Conn.Write(ctx, 0, api.GroupRestart, request, &begun); {
	case tooOld(err):
		r.app.Printer.Note("Not all keepers can drive a rolling restart yet, so keep this terminal open.")
		return r.driveHere(ctx)
	case err != nil:
		r.goesOn = exit.Of(err) == exit.Failed
		return err
	}
	return r.followKeepers(ctx, begun)
}

func tooOld(err error) bool {
	return exit.APICode(err) == api.UnknownRequest || exit.APICode(err) == api.UpgradeFirst
}

func (r *rollingRestart) record(ctx context.Context) (record api.RollingRestart, err error) {
	err = r.app.Conn.Read(ctx, api.GroupRestartShow, api.WorkRef{HostGroup: r.Group}, &record)
	return record, err
}

func (r *rollingRestart) followKeepers(ctx context.Context, record api.RollingRestart) error {
	r.began = true
	r.take(record)
	err := tasks.Await(ctx, r.app, work.OfRestart(record), func(ctx context.Context) (work.Item, error) {
		now, err := r.record(ctx)
		if err != nil {
			return work.Item{}, err
		}
		if now.ID != record.ID {
			return work.Item{}, errors.New("another rolling restart has taken its place")
		}
		switched := now.Switch != record.Switch
		record = now
		r.take(now)
		if switched {
			_, err = switches.Watch(ctx, r.app, now.Switch, r.limit)
		}
		return work.OfRestart(now), err
	})
	r.goesOn = err != nil
	refused := exit.For(record.Code) == exit.Refused && record.Switch == ""
	switch {
	case errors.Is(err, tasks.ErrLeft):
		return exit.Failedf(api.Cancelled, "interrupted")
	case err != nil || record.State == api.TaskDone:
		return err
	case refused || record.Code == api.TaskRefused:
		return api.Errorf(record.Code, "%s", record.Error)
	}
	return exit.Failedf(record.Code, "%s", record.Error)
}

// take copies the keepers' record, and says what is new in it.
func (r *rollingRestart) take(record api.RollingRestart) {
	for _, s := range record.Skipped {
		if !slices.ContainsFunc(r.Skipped, func(known skippedServer) bool { return known.Address == s.Address }) {
			r.skip(s.Address, s.Reason)
		}
	}
	for _, address := range record.Restarted {
		if !slices.Contains(r.Restarted, address) {
			r.Restarted = append(r.Restarted, address)
			r.say("%s has rejoined and caught up", address)
		}
	}
	r.since, r.Left, r.Primary, r.Switch = record.Before, record.Left, record.Primary, record.Switch
}

func (r *rollingRestart) cancel(ctx context.Context) error {
	err := r.app.Conn.Write(ctx, 0, api.GroupRestartCancel, api.WorkRef{HostGroup: r.Group}, nil)
	if tooOld(err) {
		return api.Errorf(api.UpgradeFirst, "the keepers are too old to drive a rolling restart: interrupt the command that drives it")
	} else if exit.APICode(err) == api.Conflict {
		return api.Errorf(api.Conflict, "the rolling restart has just taken a step, and is not cancelled: run this command again")
	} else if err != nil {
		return err
	}
	r.app.Printer.Note("A restart or a switch that has begun goes to its end.")
	return r.app.Printer.Done("hostGroup", r.Group, "its rolling restart is cancelled")
}
