package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/sqlload"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// compareRows ends once a comparison of all tables has found every replica equal. The keepers run it and store its result,
// so a repeated command follows the open run, and starts another only if the last one does not suffice.
func (h *host) compareRows(ctx context.Context) error {
	for started := false; ; started = true {
		result, err := h.awaitComparison(ctx)
		if err != nil {
			return err
		}
		v, err := h.fleet.view(ctx)
		if err != nil {
			return err
		}
		if err := provenEqual(v.group(h.Group), result, h.AcceptUncompared); err == nil || started {
			return err
		}
		err = await(ctx, copyPatience, func() error { // the schedule may have begun a run over some tables
			return finalUnless(h.fleet.write(ctx, api.VerifyStart, api.VerifyRequest{HostGroup: h.Group}, nil), api.TaskInProgress)
		})
		if err != nil {
			return err
		}
	}
}

// awaitComparison returns once no comparison runs.
func (h *host) awaitComparison(ctx context.Context) (v api.Verification, _ error) {
	said := time.Now()
	err := await(ctx, copyPatience, func() error {
		err := await(ctx, patience, func() error {
			v = api.Verification{}
			return h.fleet.read(ctx, api.VerifyShow, api.VerifyRequest{HostGroup: h.Group}, &v)
		})
		r := v.Run
		if err != nil || r == nil || r.State != api.TaskRunning {
			return finalUnless(err)
		}
		if time.Since(said) >= progressEvery {
			said = time.Now()
			h.Say("      %d of %d tables, %d of about %d rows. %s", r.Tables, r.TablesTotal, r.Rows, max(r.Rows, r.RowsTotal), r.Waits)
		}
		return errors.New("the comparison goes on")
	})
	return v, err
}

// provenEqual says why a failover could give clients other rows. An observer never becomes the primary, and so does not count.
func provenEqual(g api.Group, v api.Verification, acceptUncompared bool) error {
	counts := func(address string) bool { return serverOf(g, address).Apart != fsm.ApartObserver }
	var tables, rebuilds []string
	for _, d := range v.Differences {
		for _, side := range d.Sides {
			for _, address := range side {
				if counts(address) && !slices.Contains(side, g.Primary) {
					tables = append(tables, d.Table)
					rebuilds = append(rebuilds, fmt.Sprintf("`zeroctl clone start %s --from %s --force`", address, g.Primary))
				}
			}
		}
	}
	if len(rebuilds) > 0 {
		return fmt.Errorf("failover stays off, because replicas differ from the primary in %s. `zeroctl group verify %s --last` shows where. "+
			"Save what you need of their rows, and rebuild them in turn: %s",
			sqlload.Some(slices.Compact(tables)), g.Name, strings.Join(slices.Compact(slices.Sorted(slices.Values(rebuilds))), ", "))
	}
	full := v.Full
	if full == nil {
		full = v.Run
	}
	switch {
	case v.Run != nil && v.Run.State != api.TaskDone:
		return fmt.Errorf("failover stays off, because the comparison ended as %s: %s", v.Run.State, v.Run.Error)
	case full == nil || v.Summary.Compared.IsZero():
		return errors.New("failover stays off, because no comparison has covered all tables")
	}
	for _, s := range full.Skipped {
		if counts(s.Address) {
			return fmt.Errorf("failover stays off, because %s was not compared (%s): see `zeroctl status`", s.Address, s.Reason)
		}
	}
	for _, u := range full.Uncompared {
		tables = append(tables, u.Table+" ("+u.Reason+")")
	}
	if len(tables) > 0 && !acceptUncompared {
		return fmt.Errorf("failover stays off, because these tables were not compared: %s. Correct that, or add --accept-uncompared", sqlload.Some(tables))
	}
	return nil
}
