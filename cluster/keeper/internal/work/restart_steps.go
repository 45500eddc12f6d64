package work

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// The steps for one server, as they are stored. The primary is checked again after its switch.
const (
	stepChecking   = "checking"
	stepSwitching  = "demoting"
	stepRestarting = "restarting"
	stepRejoining  = "rejoining"
)

// step is a leader's work on one version of a record. Each method either returns what it waits for, or changes row and returns "".
type step struct {
	*Feature
	row       fsm.RollingRestart // a copy, which shares its slices with the state
	began     time.Time          // for this leader
	forgotten bool

	rejoined bool
	reach    string // the primary's position when the server had rejoined
}

func (s *step) look(ctx context.Context) string {
	if len(s.row.Left) == 0 {
		s.row.State = fsm.TaskDone
		return s.goTo("")
	}
	if s.forgotten {
		return s.fail(api.Deadline, "no keeper has gone on with it since %s", display.Time(s.row.Since).Format(time.RFC3339))
	}
	plan, err := s.plan(ctx, s.row.Group, s.reach)
	if code, why := api.CodeOf(err); code == api.KeyMissing {
		return s.fail(code, "%s", why)
	} else if err != nil {
		return s.await(api.Deadline, why)
	}
	i := slices.IndexFunc(plan.Servers, func(server api.RestartServer) bool { return server.Address == s.row.Left[0].Address })
	if i < 0 {
		return s.skip("it has left the host group")
	}
	switch server := plan.Servers[i]; {
	case server.HandsOff:
		return s.skip(inMaintenance)
	case s.row.Step == stepSwitching:
		return s.switchAway(ctx, server)
	case s.row.Step == stepRestarting:
		return s.restart(ctx, plan, server)
	case s.row.Step == stepRejoining:
		return s.rejoin(plan, server)
	default:
		return s.check(plan, server)
	}
}

func (s *step) check(plan api.RestartPlanAnswer, server api.RestartServer) string {
	switch {
	case plan.Obstacle != "":
		return s.await(api.TaskRefused, cmp.Or(s.absent(plan.Servers...), plan.Obstacle))
	case s.hasNewProcess():
		return s.skip(startedSince(s.row))
	case server.Unable != "":
		return s.fail(api.TaskRefused, "%s", server.Unable)
	case !server.Primary:
		return s.goTo(stepRestarting)
	case len(s.row.Left) > 1: // somebody else has switched
		s.row.Left = slices.Concat(s.row.Left[1:], s.row.Left[:1])
		return s.goTo(stepChecking)
	case s.row.Switch != "":
		return s.fail(api.Conflict, "%s has become the primary again", server.Address)
	}
	return s.goTo(stepSwitching)
}

// restart orders the restart at most once. The agent knows the id, and if it has forgotten that, the server has a new process.
func (s *step) restart(ctx context.Context, plan api.RestartPlanAnswer, server api.RestartServer) string {
	report := server.Restart
	switch ordered := report != nil && report.ID == s.row.ID; {
	case ordered && report.State == api.TaskRunning:
		return s.await(api.Deadline, server.Address+" is still "+report.Phase)
	case ordered && report.State != api.TaskDone:
		return s.fail(api.Common, "the restart of %s failed: %s", server.Address, report.Error)
	case ordered || s.hasNewProcess():
		return s.goTo(stepRejoining)
	case plan.Obstacle != "":
		return s.await(api.Deadline, cmp.Or(s.absent(plan.Servers...), plan.Obstacle))
	case server.Primary || server.Unable != "":
		return s.goTo(stepChecking)
	}
	request := api.RestartStartRequest{ID: s.row.ID, Address: server.Address, AllowLast: s.row.AllowLast}
	if err := s.ask(ctx, api.RestartStart, request, nil); err != nil {
		code, why := api.CodeOf(err)
		return s.await(code, why)
	}
	return s.await(api.Deadline, server.Address+" is still restarting")
}

// rejoin waits until the server has its place again, and has applied what the primary had by then.
func (s *step) rejoin(plan api.RestartPlanAnswer, server api.RestartServer) string {
	switch {
	case server.Unsettled != "" && server.Rebuild != "":
		return s.fail(api.Common, "%s has restarted, and cannot rejoin without a rebuild: %s", server.Address, server.Unsettled)
	case server.Unsettled != "":
		return s.await(api.Deadline, cmp.Or(s.absent(server), server.Unsettled))
	case s.rejoined:
		s.row.Restarted = append(slices.Clone(s.row.Restarted), server.Address)
		return s.nextServer()
	}
	for _, other := range plan.Servers {
		if why := s.absent(other); other.Primary && why != "" { // its position is unknown
			return s.await(api.Deadline, why)
		}
	}
	s.rejoined, s.reach = true, plan.Position
	return server.Address + " is catching up"
}

// hasNewProcess allows one second, because an agent may derive the start from the server's uptime.
func (s *step) hasNewProcess() bool {
	server := s.row.Left[0]
	beat, fresh := s.Env.Agents.Beat(server.Address)
	known := fresh && beat.Started != 0 && server.Process != 0
	return known && max(beat.Started-server.Process, server.Process-beat.Started) > 1
}

// absent names the first of the servers that does not answer, and the way on.
func (s *step) absent(servers ...api.RestartServer) string {
	for _, server := range servers {
		beat, fresh := s.Env.Agents.Beat(server.Address)
		if server.HandsOff || fresh && beat.MySQL.Status == 1 {
			continue
		}
		what, way := server.Address+" does not answer", fmt.Sprintf("group hands-off %s %s on --reason …", s.row.Group, server.Address)
		if !fresh { // server maintenance needs the agent
			what, way = "the agent of "+server.Address+" is silent", "server remove "+server.Address
		}
		if server.Primary {
			way = fmt.Sprintf("failover %s --reason …", s.row.Group)
		}
		return fmt.Sprintf("%s: start it, or go on without it by `zeroctl %s`", what, way)
	}
	return ""
}

// await fails with code once the step has taken the operator's limit.
func (s *step) await(code api.Code, why string) string {
	if limit := time.Duration(s.row.Limit); time.Since(s.began) > limit {
		return s.fail(code, "--wait ran out after %v: %s", limit, why)
	}
	return cmp.Or(why, code.String())
}

func (s *step) skip(why string) string {
	s.row.Skipped = append(slices.Clone(s.row.Skipped), fsm.RollingServer{Address: s.row.Left[0].Address, Why: why})
	return s.nextServer()
}

func (s *step) nextServer() string {
	s.row.Left = s.row.Left[1:]
	return s.goTo(stepChecking)
}

func (s *step) goTo(next string) string {
	s.row.Step = next
	return ""
}

func (s *step) fail(code api.Code, format string, args ...any) string {
	s.row.State, s.row.Code, s.row.Error = fsm.TaskFailed, uint16(code), fmt.Sprintf(format, args...)
	return ""
}
