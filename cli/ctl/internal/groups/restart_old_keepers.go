package groups

import (
	"context"
	"crypto/rand"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/switches"
	"github.com/zerokeeper/zero/transport/api"
)

// driveHere restarts the servers from this process, for keepers below feature level 24.
func (r *rollingRestart) driveHere(ctx context.Context) error {
	for len(r.Left) > 0 {
		address := r.Left[0]
		plan, err := r.awaitCalm(ctx)
		if err != nil {
			return err
		}
		switch s := serverIn(plan, address); {
		case s.Address == "":
			r.skip(address, "it has left the host group")
		case s.HandsOff:
			r.skip(address, "it is in maintenance mode")
		case s.Primary && len(r.Left) > 1: // somebody else has switched
			r.Left = append(r.Left, address)
		case s.Primary && r.Switch != "":
			return exit.Failedf(api.Conflict, "%s has become the primary again", address)
		case s.Primary:
			if err := r.switchAway(ctx); err != nil {
				return err
			}
			continue
		default:
			if err := r.restart(ctx, s); err != nil {
				return err
			}
			r.Restarted = append(r.Restarted, address)
		}
		r.Left = r.Left[1:]
	}
	return nil
}

func (r *rollingRestart) restart(ctx context.Context, s api.RestartServer) error {
	r.say("restarting %s", s.Address)
	r.began = true
	request := api.RestartStartRequest{ID: rand.Text(), Address: s.Address, AllowLast: r.allowLast}
	if err := r.app.Conn.Write(ctx, 0, api.RestartStart, request, nil); err != nil {
		return err
	}
	return r.follow(ctx, s.Address, request.ID)
}

// switchAway moves the primary with a planned switch.
func (r *rollingRestart) switchAway(ctx context.Context) error {
	request, err := r.successor(ctx, true)
	if err != nil {
		return err
	}
	r.began = true
	var started api.SwitchStarted
	if err := r.app.Conn.Write(ctx, 0, api.SwitchStart, request, &started); err != nil {
		return err
	}
	r.Switch = started.ID
	record, err := switches.Watch(ctx, r.app, started.ID, r.limit)
	if err != nil {
		return err
	}
	if record.State != switches.StateDone {
		return exit.Failedf(record.Code, "switch %s was not done: %s", record.ID, switches.Why(record))
	}
	r.Primary = record.To
	return nil
}
