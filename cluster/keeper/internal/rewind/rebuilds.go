package rewind

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// cloneInspectLimit bounds an agent's check of its end of a clone, which lists the data directory and logs in to the donor.
const cloneInspectLimit = 10 * time.Second

// rebuilds is what the agents expect of the clones that follow a rewind.
type rebuilds struct {
	servers []api.RewindServer
	closed  error // why writes would stay closed after the commit point
	lasting bool  // closed is due to the restored data, so waiting does not help
}

// inspectRebuilds asks the restored server's agent whether it can donate, and the others whether they can receive. It does not
// rely on their rehearsals, which judge the present data, and pause while the server is swapped.
//
// estimate is the restored data's size in bytes until the agent can measure it. Unless all is set, the first replica that
// could acknowledge ends the inspection, and servers is incomplete.
func (d *Driver) inspectRebuilds(ctx context.Context, state *fsm.State, g *fsm.HostGroup, restored string, estimate int64, all bool) rebuilds {
	found := rebuilds{servers: tasks.RewindPlan(d.Env, state, g, restored)}
	if len(found.servers) == 0 || !all && !needsReplica(g) {
		return found
	}
	donor := d.Presence.Agent(restored)
	offer := d.inspectDonor(ctx, restored, donor)
	if offer.Obstacle != "" {
		why := restored + " could not donate a clone after the in-place PITR: " + offer.Obstacle
		for i := range found.servers {
			found.servers[i].Waits = cmp.Or(found.servers[i].Waits, why)
		}
		if needsReplica(g) {
			found.closed, found.lasting = refused("writes would stay closed, because %s. Repair that, or set `policy: available`", why), offer.InData
		}
		return found
	}
	order := api.RecipientInspectRequest{Donor: api.Peer{Address: restored, Listen: donor.Listen}, Bytes: cmp.Or(offer.Bytes, estimate), Offer: offer.Offer}
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	var asking sync.WaitGroup
	for i, s := range found.servers {
		if s.Waits != "" {
			continue
		}
		asking.Go(func() {
			if why := d.inspectRecipient(ctx, s.Address, donor, order); why != "" {
				found.servers[i].Waits = "a clone to " + s.Address + " would fail: " + why
			} else if !all && state.ApartAfterRebuild(g, restored, s.Address) == "" {
				enough()
			}
		})
	}
	asking.Wait()
	found.closed = staysClosed(state, g, restored, found.servers)
	return found
}

// staysClosed fails if commits need an acknowledgement, and none of the other servers could give one after its rebuild.
func staysClosed(state *fsm.State, g *fsm.HostGroup, restored string, others []api.RewindServer) error {
	acknowledges := func(s api.RewindServer) bool {
		return s.Waits == "" && state.ApartAfterRebuild(g, restored, s.Address) == ""
	}
	if !needsReplica(g) || slices.ContainsFunc(others, acknowledges) {
		return nil
	}
	return refused("writes would stay closed, because no replica that may acknowledge can be rebuilt: %s. Repair one, or set `policy: available`",
		unable(others))
}

func (d *Driver) inspectDonor(ctx context.Context, address string, beat fleet.AgentBeat) api.CloneInspection {
	switch {
	case !beat.Tasks.CanDonate || beat.Listen == "":
		return api.CloneInspection{Obstacle: "its agent is not set up for clones"}
	case !beat.Tasks.InspectsClones: // its finding clone-unready also counts the room for a copy, which a donor does not need
		return api.CloneInspection{Obstacle: rehearsed(beat, finding.BackupAccount, "")}
	}
	return d.inspect(ctx, address, api.DonorInspect, struct{}{})
}

// inspectRecipient says why a server could not be rebuilt from the donor, or returns "".
func (d *Driver) inspectRecipient(ctx context.Context, address string, donor fleet.AgentBeat, order api.RecipientInspectRequest) string {
	beat := d.Presence.Agent(address)
	if lacks := beat.LacksPlugins(donor); len(lacks) > 0 {
		return "it lacks the donor's plugins " + strings.Join(lacks, ", ")
	}
	if !beat.Tasks.InspectsClones {
		return rehearsed(beat, finding.CloneUnready, order.Donor.Address)
	}
	return d.inspect(ctx, address, api.RecipientInspect, order).Obstacle
}

// inspect counts a missing answer as an obstacle, because the commit point cannot be taken back.
func (d *Driver) inspect(ctx context.Context, address, request string, body any) (found api.CloneInspection) {
	ctx, cancel := context.WithTimeout(ctx, cloneInspectLimit)
	defer cancel()
	if err := d.Connections.OrderAgent(ctx, address, request, nil, body, &found); err != nil {
		return api.CloneInspection{Obstacle: "its agent could not check: " + display.Line(err)}
	}
	return found
}

// rehearsed stands in for the inspection of an older agent. It returns that agent's finding of a kind, or its failure to reach donor.
func rehearsed(beat fleet.AgentBeat, kind finding.Kind, donor string) string {
	if beat.Rehearsal == nil {
		return ""
	}
	for _, f := range beat.Rehearsal.Findings {
		if finding.Kind(f.Kind) == kind {
			return f.Text
		}
	}
	for _, t := range beat.Rehearsal.Trials {
		if t.Address == donor && t.Of != api.TrialPeer && t.Error != "" {
			return t.Error
		}
	}
	return ""
}

// refusal is a driver's memory of the failed inspections in one state.
type refusal struct {
	why         string
	first, last time.Time
}

// confirm delays a step that closes writes or passes the commit point, until the agents expect the rebuilds that reopening needs to
// work. While the group still serves, the step waits for an operator's repair. Once writes are held, it waits at most Driver.Silence.
func (r round) confirm(ctx context.Context, step outcome) outcome {
	if step.To != fsm.RewindStopping && step.To != fsm.RewindCommitting {
		return step
	}
	seen := &r.memory.refusal
	if time.Since(seen.last) > 4*r.Times.HeartbeatInterval { // each inspection lists data directories
		unheard := slices.ContainsFunc(r.group.Datasources, func(address string) bool { // by a new leader
			beat := r.Presence.Agent(address)
			return !beat.Heard && !beat.Silent
		})
		found := r.inspectRebuilds(ctx, r.state, r.group, r.rewind.Address, 0, false)
		if found.closed == nil {
			return step
		}
		_, seen.why = api.CodeOf(found.closed)
		if !unheard {
			seen.first, seen.last = cmp.Or(seen.first, time.Now()), time.Now()
		}
		if found.lasting || step.To == fsm.RewindCommitting && !unheard && time.Since(seen.first) >= r.Silence {
			return r.undo("%s", seen.why)
		}
	}
	return waiting("the restored data is ready, but %s", seen.why)
}
