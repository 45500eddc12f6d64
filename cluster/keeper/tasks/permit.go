package tasks

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// permit decides whether the caller's server may lose its data.
func (f *Feature) permit(ctx context.Context, c *rpc.Request[api.ClonePermitRequest]) (api.ClonePermitAnswer, error) {
	var answer api.ClonePermitAnswer
	address := c.Caller.Hello.Address
	state, err := f.decidable(ctx, around(address), func(_ *fsm.State, v view) error {
		if c.Body.Swap { // the agent holds its role lock meanwhile, and asks again
			return nil
		}
		_, err := v.begin(address, c.Body)
		return err
	})
	if err != nil {
		return answer, err
	}
	g, _ := state.GroupOf(address)
	if err := recordedElsewhere(state, g, address); err != nil || g == nil {
		return answer, err
	}
	v := viewOf(f.env, state, g)
	if c.Body.Swap {
		err = v.maySwap(address, state.Task(fsm.TaskKey{Address: address, Kind: fsm.TaskClone, ID: c.Body.ID}), state.Switches())
	} else {
		answer.Donor, err = f.begin(v, address, c.Body)
	}
	if err != nil {
		return answer, err
	}
	answer.Primary = api.Datasource{Address: v.primary(), ServerID: v.servers[v.primary()].ServerID}
	answer.Stamp = api.Stamp{Epoch: state.Epoch(), Generation: g.Generation, Step: g.Step}
	if err := f.primaryHasAll(ctx, v); err != nil {
		return answer, err
	}
	if c.Body.Swap && c.Body.Deletes {
		return answer, f.redundant(ctx, v, address, c.Body.Position)
	}
	if answer.Donor.Address != "" {
		f.donations.note(address, donation{id: c.Body.ID, donor: answer.Donor.Address, at: v.now})
	}
	return answer, nil
}

// begin checks the start of a clone, and returns the donor. An external donor is "".
func (v view) begin(address string, r api.ClonePermitRequest) (string, error) {
	if err := v.mayBegin(address); err != nil || r.External {
		return "", err
	}
	return v.donor(address, r.Donor)
}

// begin permits the start of a clone, and returns the donor's agent.
func (f *Feature) begin(v view, address string, r api.ClonePermitRequest) (peer api.Peer, err error) {
	donor, err := v.begin(address, r)
	if err != nil {
		return peer, err
	}
	if donor != "" {
		peer = f.peer(donor)
	}
	release, err := f.admitClone(address, r.ID, false)
	time.AfterFunc(permitHold, release)
	return peer, err
}

// recordedElsewhere refuses a server that another group has dropped from its configuration, but still counts on (R20).
func recordedElsewhere(state *fsm.State, own *fsm.HostGroup, address string) error {
	for _, g := range state.Groups() {
		if g != own && g.Replica(address) != "" {
			return refused("%s is still a semi-sync replica of host group %s: wait, or see `zeroctl group drop-replica --help`", address, g.Name)
		}
	}
	return nil
}

// primaryHasAll refuses while a replica may be the last holder of a received write (R27).
func (f *Feature) primaryHasAll(ctx context.Context, v view) error {
	switch lacks, err := f.env.Agents.PrimaryLacks(ctx, v.group); {
	case err != nil:
		return api.Errorf(api.MayLoseWrites, "the primary %s did not report its position: %v", v.primary(), err)
	case lacks != "":
		return api.Errorf(api.MayLoseWrites, "the primary %s lacks received writes, and a clone could destroy their last copy: %s. Save the writes, then give them up with `zeroctl group drop-replica`", v.primary(), lacks)
	}
	return nil
}

// permitHold is how long a permit excludes other servers, unless a heartbeat reports the clone earlier.
const permitHold = 2 * time.Second
