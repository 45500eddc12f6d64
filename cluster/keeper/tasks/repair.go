package tasks

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// repair passes an operator's repair on to the server's agent.
func (f *Feature) repair(ctx context.Context, c *rpc.Request[api.RepairRequest]) (answer api.RepairAnswer, _ error) {
	if c.Body.Kind == api.RepairCreate {
		return f.create(ctx, c.Body)
	}
	v, err := f.groupOf(ctx, c.Body.Address)
	if err != nil {
		return answer, err
	}
	if err := v.mayRepair(c.Body); err != nil {
		return answer, err
	}
	f.env.Log.Info("a server is to be repaired", "datasource", c.Body.Address, "kind", c.Body.Kind, "by", c.Caller.ID)
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if c.Body.Kind == api.RepairUUID {
		return f.renewUUID(ctx, c.Body)
	}
	err = f.env.Agents.Order(ctx, c.Body.Address, api.RepairDatasource, c.Body, &answer)
	if err == nil && c.Body.Kind == api.RepairRebuilt && v.compared.Version > 0 {
		_, err = f.env.Propose(ctx, c.Raw, &fsm.ForgetDrift{Group: v.group.Name, Address: c.Body.Address})
		answer.Done += ", nor do differences in its rows"
	}
	return answer, err
}

// renewUUID restarts a server under a new server_uuid.
func (f *Feature) renewUUID(ctx context.Context, r api.RepairRequest) (api.RepairAnswer, error) {
	key := fsm.TaskKey{Address: r.Address, Kind: api.TaskRestart, ID: api.NewUUIDRestart + r.ID}
	answer := api.RepairAnswer{Done: "restarted under a new server_uuid", Restart: key.ID}
	release, err := f.admit(stops.Job{Work: stops.Restart, Address: key.Address, ID: key.ID}, func(_ *fsm.State, v view) error {
		if cost := v.stops().Cost(r.Address); cost.Last {
			answer.Done += " (" + cost.Text + ")"
		}
		return v.mayRepair(r)
	})
	if err != nil {
		return api.RepairAnswer{}, err
	}
	defer release()
	return answer, f.orderRestart(ctx, key)
}

// mayRepair checks what only the keepers know. The agent judges its own server.
func (v view) mayRepair(r api.RepairRequest) error {
	kinds := []string{api.RepairRebuilt, api.RepairTLS, api.RepairOldData, api.RepairUUID, api.RepairCreate}
	switch s := v.servers[r.Address]; {
	case r.ID == "" || len(r.ID) > maxRestartID/2 || !slices.Contains(kinds, r.Kind):
		return api.Errorf(api.BadRequest, "a repair needs an id of 1 to %d bytes, and one of the kinds %s", maxRestartID/2, strings.Join(kinds, ", "))
	case !s.fresh:
		return refused("the agent of %s is silent: start the agent", r.Address)
	case !s.Tasks.CanRepair:
		return refused("the agent of %s (version %s) knows no repairs: upgrade it", r.Address, s.Version)
	case v.cloning(r.Address):
		return v.oneAtATime(r.Address)
	case v.group.Rewind.IsOpen():
		return v.rewinding()
	case r.Kind != api.RepairUUID:
		return nil
	case !v.group.IsMySQL():
		return refused("%s runs MariaDB, which has no server_uuid", r.Address)
	case !s.Tasks.CanRestart:
		return refused("the agent of %s cannot start its server: it needs --clone-start-command", r.Address)
	}
	group := v.stops()
	cost := group.Cost(r.Address)
	if err := group.Obstacle(stops.NewUUID, r.Address); err != nil {
		return cost.Explain(err)
	}
	if cost.Last && cost.Level == stops.Writes && !v.sharesUUID(r.Address) { // the agent restarts only a primary that is closed
		return refused("%s: add or repair another replica, or run `zeroctl group write-alone`", cost.Text)
	}
	return nil
}

// sharesUUID reports whether another server has this one's server_uuid. The primary serves only one of them at a time,
// so the other cannot acknowledge before the repair.
func (v view) sharesUUID(address string) bool {
	own := v.servers[address].ServerUUID
	return own != "" && slices.ContainsFunc(v.group.Datasources, func(other string) bool {
		return other != address && v.servers[other].ServerUUID == own
	})
}
