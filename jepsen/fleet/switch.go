package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// settleTimeout bounds each wait of this file. A caller that promises less passes a shorter deadline.
	settleTimeout = 90 * time.Second
	// settleInterval lies between two runs of zeroctl.
	settleInterval = 100 * time.Millisecond
	// exitRefused is zeroctl's exit code for a request that the keepers have refused.
	exitRefused = 4
)

// AwaitDryRun waits until `zeroctl switch start --dry-run` passes with these flags, such as "--failover".
func (f *Fleet) AwaitDryRun(ctx context.Context, group string, flags ...string) error {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	return testkit.Poll(ctx, settleInterval, func(ctx context.Context) error {
		_, err := f.Ctl(ctx, slices.Concat([]string{"switch", "start", "--group", group, "--dry-run"}, flags)...)
		return err
	})
}

// AwaitSettled waits until the keepers would accept a planned switch to the server at index to.
// A healthy status does not prove that: the cooldown may still run, and a replica may lag or not be recorded yet.
func (f *Fleet) AwaitSettled(ctx context.Context, group string, to int) error {
	return f.AwaitDryRun(ctx, group, "--to", strconv.Itoa(to))
}

// Switch waits until the group has settled, makes the server at index to its primary, and returns the switch's record.
//
// The candidate may fall behind between the dry run and the request. Switch then goes back to waiting, because the keepers
// have touched nothing. A switch that passes its preflight and does not end as done is an error, and is never repeated.
func (f *Fleet) Switch(ctx context.Context, group string, to int, reason string) (api.Switch, error) {
	waiting, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	var record api.Switch
	var outcome error
	err := testkit.Poll(waiting, settleInterval, func(context.Context) error { // a switch may outlast an attempt's context
		if err := f.AwaitSettled(waiting, group, to); err != nil {
			return err
		}
		var untouched bool
		if record, untouched, outcome = f.requestSwitch(ctx, group, to, reason); untouched {
			return outcome
		}
		return nil
	})
	if err == nil {
		err = outcome
	}
	if err != nil {
		return record, fmt.Errorf("switch %s to %d: %w", group, to, err)
	}
	return record, nil
}

// requestSwitch asks once. untouched reports that the keepers refused before they held any write.
func (f *Fleet) requestSwitch(ctx context.Context, group string, to int, reason string) (_ api.Switch, untouched bool, _ error) {
	result, err := f.Zeroctl(ctx, "-o", "json", "switch", "start", "--group", group, "--to", strconv.Itoa(to), "--reason", reason)
	if err != nil {
		return api.Switch{}, false, err
	}
	return readSwitch(result)
}

// RefusedByPreflight reports whether a switch ended before it touched anything.
func RefusedByPreflight(record api.Switch) bool {
	n := len(record.Steps)
	return record.State == "rolled-back" && n >= 2 && record.Steps[n-2].State == "preflight"
}

func readSwitch(result Result) (_ api.Switch, untouched bool, _ error) {
	var answer struct{ Switch api.Switch }
	if err := json.Unmarshal([]byte(result.Stdout), &answer); err != nil {
		return api.Switch{}, false, fmt.Errorf("%w in %q (%s)", err, result.Stdout, result.Stderr)
	}
	record := answer.Switch
	if result.Code == 0 && record.State == "done" {
		return record, false, nil
	}
	untouched = result.Code == exitRefused && record.ID == "" || RefusedByPreflight(record)
	return record, untouched, fmt.Errorf("exit %d: %s%s", result.Code, result.Stdout, result.Stderr)
}
