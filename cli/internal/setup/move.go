package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// leaderTime is how long a move looks for the leader before it takes the majority for lost.
	leaderTime = 10 * time.Second
	// holdTime ends the maintenance of a move that was interrupted.
	holdTime = 15 * time.Minute
)

// moving is a change of address that has not ended. The record has the new address already.
type moving struct {
	Former []string `json:"former"`         // several if the operator has corrected the new one meanwhile
	Held   bool     `json:"held,omitempty"` // the move has begun the group's maintenance
}

// wantsMove reports whether --address asks an installed host for a new move.
func (h *host) wantsMove(ctx context.Context, given string) (bool, error) {
	switch {
	case given == "" || !h.did(stepLast):
		return false, nil
	case given != h.IP:
		return true, nil
	case len(h.Endpoints) > 0 && !slices.ContainsFunc(h.Endpoints, func(k string) bool { return slices.Contains(h.Keepers, k) }):
		return true, nil // all keepers have moved
	case net.ParseIP(given) != nil:
		return false, nil
	}
	p, err := findPlace(ctx, given)
	if err != nil {
		return false, err
	}
	serverMisses := h.Server != nil && h.Server.Confined() && h.Server.ListenIP() != p.ip().String()
	return serverMisses || !h.Networks.Contain(p.ip()), nil
}

// surveyMove plans the move that --address asks for, if any.
func (h *host) surveyMove(ctx context.Context, given string) error {
	if wanted, err := h.wantsMove(ctx, given); !wanted {
		return err
	}
	if h.Server != nil && !h.did(api.RoleAgent) {
		return refuse("a move restarts the server, which has no agent yet: run `zeroctl setup --arm` at %s first, or `zeroctl leave`", h.IP)
	}
	if h.Moving == nil {
		h.Moving = new(moving)
	}
	h.Moving.Former = append(h.Moving.Former, h.IP)
	p, err := findPlace(ctx, given, h.Moving.Former...)
	if err != nil {
		return err
	}
	h.Moves++
	h.settleAt(p)
	own := h.listen(api.RoleKeeper)
	asking, cancel := context.WithTimeout(ctx, leaderTime)
	defer cancel()
	v, err := h.fleet.view(asking)
	isOther := func(keeper string) bool { return !slices.Contains(h.formerAt(h.port(api.RoleKeeper)), keeper) }
	switch {
	case err == nil:
		h.Keepers = nil
		for _, m := range v.Members {
			if m.Name == h.Name {
				m.Address = own
			}
			h.Keepers = append(h.Keepers, m.Address)
		}
		return h.mayMove(ctx, v)
	case h.has(api.RoleKeeper) && slices.Contains(h.Endpoints, own):
		h.Keepers = h.Endpoints
		h.result.note("No keeper leads. This command waits until most keepers are back, so run it on their hosts meanwhile.")
	case h.has(api.RoleKeeper) && !slices.ContainsFunc(slices.Concat(h.Keepers, h.Endpoints), isOther):
		h.Keepers = []string{own}
	default:
		return refuse("no leader of the keepers answers (%w): if most keepers have new addresses, run this command on all their hosts at the same time, "+
			"and add --keepers with the present HOST:PORT of every keeper; then do the same on the other hosts", err)
	}
	return nil
}

// formerAt returns the host's former addresses with a port.
func (r *record) formerAt(port any) (addresses []string) {
	for _, host := range r.Moving.Former {
		addresses = append(addresses, net.JoinHostPort(host, fmt.Sprint(port)))
	}
	return addresses
}

// knownAs returns the address that the host's server has in its group now, or "".
func (h *host) knownAs(v view) string {
	return find(append(h.formerAt(h.Server.Found.Port()), h.Server.Address()), func(address string) bool {
		return v.groupOf(address).Name == h.Group && v.agent(address).ID == h.Name
	})
}

// mayMove finds the keepers' refusals before the server stops.
func (h *host) mayMove(ctx context.Context, v view) error {
	if h.Server == nil {
		return nil
	}
	switch g, from, to := v.group(h.Group), h.knownAs(v), h.Server.Address(); {
	case v.hasOlderKeeper():
		return refuse("a keeper is too old to move a server: upgrade zero on every keeper's host first")
	case from == "":
		return refuse("host group %s has no server of %s: run `zeroctl leave --local`, and join again", h.Group, h.Name)
	case from != to && v.groupOf(to).Name != "":
		return refuse("%s is still the address of another server: move or remove that one first; hosts that swap addresses can take DNS names", to)
	case g.Frozen != "":
		return refuse("host group %s is frozen: run `zeroctl group thaw %[1]s` first", g.Name)
	}
	if err := h.noteStopCost(ctx, h.knownAs(v)); err != nil {
		return err
	}
	h.result.note("Accounts, firewalls and certificates of your own that name %s must name %s too.", h.Moving.Former[0], h.IP)
	return nil
}

// noteStopCost passes on what the keepers say about the server's stop.
func (h *host) noteStopCost(ctx context.Context, address string) error {
	var plan api.RestartPlanAnswer
	if err := h.fleet.read(ctx, api.RestartPlan, api.RestartPlanRequest{HostGroup: h.Group}, &plan); err != nil {
		return fmt.Errorf("ask what the restart of %s costs: %w", address, err)
	}
	own := find(plan.Servers, func(s api.RestartServer) bool { return s.Address == address })
	if cost := cmp.Or(own.StopCost, own.Last); cost != "" {
		h.result.note("The server restarts: %s.", cost)
	}
	return nil
}

// moveSteps carry the move's number in their names, because a host may move more than once.
func (h *host) moveSteps() (steps []step) {
	if h.Moving == nil {
		return nil
	}
	add := func(when bool, name, text string, do func(context.Context) error) {
		if when {
			steps = append(steps, step{fmt.Sprintf("move %d: %s", h.Moves, name), text, do})
		}
	}
	add(h.has(api.RoleKeeper), api.RoleKeeper, "Restart the keeper on "+h.listen(api.RoleKeeper)+". The other hosts learn that address.", h.moveKeeper)
	add(h.has(api.RoleProxy), api.RoleProxy, "Restart the proxy on "+h.listen(api.RoleProxy)+". Its clients must connect again.", h.moveProxy)
	if h.Server != nil {
		add(true, "server", "Restart "+h.Unit+" and its agent as "+h.Server.Address()+". The data stays. A primary hands over first, if the others still reach it.", h.moveServer)
	}
	add(h.did(stepConsole), stepConsole, "Restart the web console on https://"+h.consoleAddress()+"/.", h.moveConsole)
	add(true, "end", "Give zeroctl the keepers' addresses.", func(context.Context) error {
		err := h.moveSettings("ctl")
		if err == nil {
			h.Moving = nil
		}
		return err
	})
	return steps
}

func (h *host) restartMoved(ctx context.Context, role string) error {
	if err := h.moveSettings(role); err != nil {
		return err
	}
	return systemctl(ctx, "restart", program(role))
}

func (h *host) moveKeeper(ctx context.Context) error {
	if err := h.restartMoved(ctx, api.RoleKeeper); err != nil {
		return err
	}
	own := h.listen(api.RoleKeeper)
	return h.fleet.until(ctx, patience, func(v view) error {
		if v.keeper(h.Name).Address != own {
			return notUp(api.RoleKeeper, "is not recorded at "+own)
		}
		return h.keeperFollows(ctx, own)
	})
}

// keeperFollows proves that the leader reaches this host at its new address, before the server depends on that.
func (h *host) keeperFollows(ctx context.Context, own string) error {
	local := h.on(&record{Keepers: []string{own}}).fleet
	defer local.close()
	var status api.NodeStatusAnswer
	if err := local.read(ctx, api.NodeStatus, struct{}{}, &status); err != nil {
		return err
	}
	if !status.Recorded {
		return notUp(api.RoleKeeper, "hears no leader, as when the other keepers cannot reach "+own)
	}
	return nil
}

func (h *host) moveProxy(ctx context.Context) error {
	if err := h.restartMoved(ctx, api.RoleProxy); err != nil {
		return err
	}
	return h.fleet.until(ctx, patience, func(v view) error {
		if len(v.Groups) > 0 && !v.proxy(h.Name).Connected {
			return notUp(api.RoleProxy, "has not reached the keepers")
		}
		return nil
	})
}

// moveServer is one step, because a boot at any point starts the server and its agent again.
func (h *host) moveServer(ctx context.Context) error {
	secrets, err := h.fleet.secretsOf(ctx, h.Cluster, h.Group, false)
	if err != nil {
		return err
	}
	v, err := h.fleet.view(ctx)
	if err != nil {
		return err
	}
	from, to, agent := h.knownAs(v), h.Server.Address(), program(api.RoleAgent)
	if from == "" {
		return fmt.Errorf("host group %s has no server of %s any more", h.Group, h.Name)
	}
	if err := h.holdFailovers(ctx, v.group(h.Group), from); err != nil {
		return err
	}
	if err := h.stopServer(ctx); err != nil {
		return err
	}
	if from != to {
		push := api.ConfigPushRequest{Comment: phrase.HostMoves(h.Name), MovedFrom: from, MovedTo: to}
		if err := h.fleet.pushEdits(ctx, h.Cluster, "", push, confedit.MoveServer(from, to)); err != nil {
			return errors.Join(err, systemctl(context.WithoutCancel(ctx), "start", "--no-block", agent, h.Unit))
		}
	}
	if err := errors.Join(h.Server.WriteAddress(secrets.ca), h.moveAgent(ctx)); err != nil {
		return err
	}
	if err := systemctl(ctx, "start", agent, h.Unit); err != nil {
		return err
	}
	if err := h.awaitAgent(ctx); err != nil || !h.Moving.Held {
		return err
	}
	return h.fleet.write(ctx, api.GroupMaintenance, api.GroupMaintenanceRequest{HostGroup: h.Group}, nil)
}

// holdFailovers lets a primary that has lost its address stay the primary. No replica can fetch the commits that wait there,
// so a switch would make them errant.
func (h *host) holdFailovers(ctx context.Context, g api.Group, address string) error {
	if g.Primary != address || g.Maintenance != nil {
		return nil
	}
	host, _, _ := net.SplitHostPort(address)
	if _, err := findPlace(ctx, host); err == nil {
		return nil
	}
	h.Moving.Held = true
	if err := h.store(); err != nil {
		return err
	}
	hold := api.GroupMaintenanceRequest{HostGroup: g.Name, On: true, Reason: "host " + h.Name + " moves", ForMS: holdTime.Milliseconds()}
	return h.fleet.write(ctx, api.GroupMaintenance, hold, nil)
}

// stopServer stops the server, and then its agent and guard.
func (h *host) stopServer(ctx context.Context) error {
	for _, unit := range []string{h.Unit, program(api.RoleAgent)} {
		if err := systemctl(ctx, "stop", unit); err != nil {
			return err
		}
	}
	return killRemains(ctx, program(api.RoleAgent)+".service")
}

// moveAgent prepares the stopped agent. Its certificate names the server, so it gets a token whose use revokes the old one.
func (h *host) moveAgent(ctx context.Context) error {
	var answer api.TokenAnswer
	request := api.TokenRequest{Role: api.RoleAgent, Name: h.Name, Datasource: h.Server.Address(), Replace: true}
	if err := h.fleet.write(ctx, api.TrustToken, request, &answer); err != nil {
		return err
	}
	if err := errors.Join(writeJoinFile(api.RoleAgent, []byte(answer.Token+"\n")), h.moveSettings(api.RoleAgent)); err != nil {
		return err
	}
	return command(ctx, program(api.RoleAgent), append([]string{"moved"}, h.formerAt(h.Server.Found.Port())...)...)
}
