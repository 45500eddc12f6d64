package tasks

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// NeverRan reports whether the record of a host group shows neither a creation, a switch nor a replica.
func NeverRan(g *fsm.HostGroup) bool {
	return g.Reign == 0 && g.Committed == 0 && len(g.Recorded) == 0 && len(g.Received) == 0
}

// create lets the empty primary of a new host group open (R42). The server logs its first transaction, the group's first
// reign begins at that position, and only then does the server lose its mark (R6). A repetition after the entry skips the
// first step, so it can open only the data directory that has this transaction.
func (f *Feature) create(ctx context.Context, r api.RepairRequest) (api.RepairAnswer, error) {
	state, err := f.current(ctx)
	if err != nil {
		return api.RepairAnswer{}, err
	}
	v, err := f.groupIn(state, r.Address)
	if err == nil {
		err = v.mayCreate(r.Address)
	}
	if err != nil {
		return api.RepairAnswer{}, err
	}
	if s := v.servers[r.Address]; !s.Empty {
		// A single server that came with data leaves no other trace in the record.
		if has := position.OfPrimary(s.Position, s.Applied); NeverRan(v.group) && len(v.group.Datasources) == 1 && has.Err() == nil {
			err = f.beginGroup(ctx, v, has.String())
		}
		return api.RepairAnswer{Done: "it has data, and stays as it is"}, err
	}
	r.Position = ""
	if !NeverRan(v.group) {
		r.Position = v.firstPosition()
	} else if err = f.noDataOutside(state, v); err == nil {
		if r.Position, err = f.orderCreate(ctx, r); err == nil {
			err = f.beginGroup(ctx, v, r.Position)
		}
	}
	if err == nil {
		_, err = f.orderCreate(ctx, r)
	}
	if err != nil {
		return api.RepairAnswer{}, err
	}
	f.env.Log.Info("a host group was created on an empty server", "group", v.group.Name, "datasource", r.Address, "position", r.Position)
	return api.RepairAnswer{Done: "it is the first primary of host group " + v.group.Name}, nil
}

// mayCreate refuses an empty primary unless nothing shows that the group ever had data.
func (v view) mayCreate(address string) error {
	if err := v.settled(); err != nil {
		return err
	}
	switch s := v.servers[address]; {
	case s.alive() && !s.Empty:
		return nil
	case !v.group.Site.Writes(): // R49
		return refused("%s stays empty: host group %s is a %s site, which `zeroctl site follow %[2]s` fills", address, v.group.Name, v.group.Site.Role)
	case address != v.primary():
		return refused("the primary of host group %s is %s, and only a clone fills another server", v.group.Name, v.primary())
	case !s.fresh || !s.Empty:
		return api.Errorf(api.NotReady, "whether %s is empty is not known, because %s: try again", address, s.trouble())
	case !NeverRan(v.group) && v.firstPosition() == "":
		return refused("%s stays empty: host group %s has run before; see `zeroctl status`", address, v.group.Name)
	}
	var unknown error
	for _, other := range v.group.Datasources {
		switch s := v.servers[other]; {
		case s.fresh && s.Empty && (other == address || s.alive()):
		case s.alive():
			return errHasData(v, other)
		default:
			unknown = api.Errorf(api.NotReady, "whether %s has data is not known, because %s: try again", other, s.trouble())
		}
	}
	return unknown
}

// firstPosition returns the position at which the group was created, or "" if the record shows anything later.
func (v view) firstPosition() string {
	if g := v.group; g.Committed == 0 && len(g.Recorded) == 0 && len(g.Received) == 1 && g.Received[0].Address == v.primary() {
		return g.Received[0].Position
	}
	return ""
}

// noDataOutside refuses if a server that the configuration leaves out remembers the group, and is not empty.
func (f *Feature) noDataOutside(state *fsm.State, v view) error {
	for _, a := range state.Agents() {
		if beat, _ := f.env.Agents.Beat(a.Address); beat.HostGroup == v.group.Name && !beat.Empty && beat.Position+beat.Applied != "" {
			return errHasData(v, a.Address)
		}
	}
	return nil
}

func errHasData(v view, address string) error {
	return refused("%s stays empty: %s has data, so host group %s is not new; see `zeroctl status`", v.primary(), address, v.group.Name)
}

// orderCreate returns the server's position after one step of the creation. Only the agent's refusal is final.
func (f *Feature) orderCreate(ctx context.Context, r api.RepairRequest) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var answer api.RepairAnswer
	err := f.env.Agents.Order(ctx, r.Address, api.RepairDatasource, r, &answer)
	if err == nil {
		err = position.Required(answer.Position).Err()
	}
	if err != nil && !errors.Is(err, &api.Error{Code: api.TaskRefused}) {
		err = api.Errorf(api.NotReady, "%s has not confirmed its first transaction: %v", r.Address, err)
	}
	return answer.Position, err
}

func (f *Feature) beginGroup(ctx context.Context, v view, at string) error {
	term := f.term.Load()
	if term == 0 {
		return api.Errorf(api.NotReady, "this keeper has only just been elected: try again")
	}
	_, err := f.propose(ctx, term, &fsm.BeginReign{
		Group: v.group.Name, Received: []fsm.Received{{Address: v.primary(), Position: at}}, Why: "the host group is created on " + v.primary(),
	})
	if errors.Is(err, api.ErrStaleGeneration) {
		return api.Errorf(api.NotReady, "another request creates host group %s: try again", v.group.Name)
	}
	return err
}
