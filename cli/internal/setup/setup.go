package setup

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// Setup founds a fleet on this host. On a host that has begun, it does what is left.
func (s Session) Setup(ctx context.Context, o Options) (Result, error) {
	r, stored, err := begin(o)
	if err != nil {
		return Result{}, err
	}
	h := s.on(r)
	defer h.fleet.close()
	if !stored {
		if err := h.surveyFirst(ctx); err != nil {
			return h.result, err
		}
		if err := h.offerClientAddress(ctx); err != nil {
			return h.result, err
		}
		if h.Group == "" { // a dry run
			h.Say("The preflight check of %s has found no obstacle. Nothing was changed.", h.title())
			return h.result, nil
		}
	} else if h.Local != nil {
		return Result{}, refuse("this host has only a local proxy: run the command on a database host, or run `zeroctl leave` first")
	} else if !h.First && !h.did(stepIdentity) {
		return Result{}, refuse("this host has begun to join a fleet: repeat `zeroctl join`, or run `zeroctl leave`")
	}
	return h.install(ctx, nil)
}

func (h *host) surveyFirst(ctx context.Context) error {
	h.First, h.Restored = true, h.Snapshot != ""
	if h.Roles == nil {
		h.Roles = slices.Sorted(slices.Values(allRoles))
	}
	switch {
	case h.Group == "" && (!h.DryRun || h.Restored):
		return refuse("a new fleet needs the name of its first host group: give --group, or use `zeroctl join` for a fleet that exists")
	case !h.has(api.RoleKeeper):
		return refuse("the first host needs a keeper: add it to --roles, or begin on another host")
	}
	if err := h.surveyLostSite(); err != nil {
		return err
	}
	if err := h.surveyHost(ctx); err != nil {
		return err
	}
	h.Keepers = []string{h.listen(api.RoleKeeper)}
	if h.has(api.RoleAgent) && h.surveyServer(ctx) {
		h.asPrimary(ctx)
	}
	return h.endHostSurvey(ctx)
}

// installSteps is the whole plan of setup or join. Only a joining host that lacks its identity needs the token.
func (h *host) installSteps(token *trust.Join) (steps []step) {
	identity := "the operator " + operatorOf(h.Name) + ", with which zeroctl works here."
	switch {
	case h.Snapshot != "":
		steps = h.lostSiteSteps()
	case h.First:
		steps = []step{
			{stepIdentity, "Create the fleet's CA, and " + identity, h.createFleet},
			{api.RoleKeeper, "Start the first keeper on " + h.listen(api.RoleKeeper) + ", which requires mTLS.", h.foundKeepers},
		}
	default:
		steps = []step{{stepIdentity, "Use the token to become " + identity, func(ctx context.Context) error { return h.redeem(ctx, token) }}}
		if h.has(api.RoleKeeper) {
			steps = append(steps, h.keeperStep())
		}
	}
	steps = append(steps, h.roleSteps()...)
	if h.First && h.Hosts > 0 {
		steps = append(steps, step{"token", fmt.Sprintf("Make a token for the next hosts (%d), valid for %s.", h.Hosts, TokenLife), func(ctx context.Context) error {
			return h.fleet.write(ctx, api.HostInvite, api.InviteRequest{Hosts: h.Hosts, ValidMs: TokenLife.Milliseconds()}, &h.Invitation)
		}})
	}
	return append(steps, step{stepLast, "Start " + renewalTimer + ", which renews the operator's certificate.", func(ctx context.Context) error {
		return systemctl(ctx, "enable", "--now", renewalTimer)
	}})
}

// stepLast ends setup and join.
const stepLast = "renewal"

func (h *host) install(ctx context.Context, token *trust.Join) (Result, error) {
	if err := h.surveyMove(ctx, h.asked); err != nil {
		return Result{}, err
	}
	encrypt, err := h.encryptionSteps(ctx)
	if err != nil {
		return Result{}, err
	}
	relay, err := h.relaySteps(ctx)
	if err != nil {
		return Result{}, err
	}
	alone, err := h.aloneSteps(ctx)
	if err != nil {
		return Result{}, err
	}
	passed, err := h.clientAddressSteps(ctx)
	if err != nil {
		return Result{}, err
	}
	service, err := h.serviceAddressSteps(ctx)
	if err != nil {
		return Result{}, err
	}
	console, err := h.consoleSteps()
	if err != nil {
		return Result{}, err
	}
	if err := h.carryOut(ctx, goOn, slices.Concat(h.installSteps(token), h.moveSteps(), encrypt, relay, alone, passed, service, console)); err != nil || h.DryRun {
		return h.result, err
	}
	err = h.conclude(ctx)
	return h.result, err
}

// createFleet may make another CA when it is repeated, because no keeper has seen the first.
func (h *host) createFleet(context.Context) error {
	files, err := trust.Init("", operatorOf(h.Name))
	if err != nil {
		return err
	}
	if err := writeJoinFile(api.RoleKeeper, files.Keeper); err != nil {
		return err
	}
	return h.writeIdentity(files.Operator)
}

func (h *host) foundKeepers(ctx context.Context) error {
	if err := h.startFirstKeeper(ctx, 1); err != nil {
		return err
	}
	for _, role := range []string{api.RoleProxy, api.RoleAgent} { // the first join files of these roles were never written
		if err := h.fleet.write(ctx, api.TrustRevoke, api.RevokeRequest{Role: role}, nil); err != nil && !hasCode(err, api.KeyMissing) {
			return err
		}
	}
	return h.writeKeeper(0)
}

func (h *host) startFirstKeeper(ctx context.Context, expect int) error {
	if err := h.writeKeeper(expect); err != nil {
		return err
	}
	if err := systemctl(ctx, "enable", "--now", program(api.RoleKeeper)); err != nil {
		return err
	}
	return h.fleet.until(ctx, patience, func(v view) error {
		if v.Trust == nil || v.Trust.Version == 0 {
			return notUp(api.RoleKeeper, "has not adopted the CA")
		}
		return nil
	})
}

// conclude tells the operator where the fleet stands, and what comes next.
func (h *host) conclude(ctx context.Context) (err error) {
	if h.result.Findings, err = h.fleet.awaitHealth(ctx); err != nil {
		return err
	}
	v, err := h.fleet.view(ctx)
	if err != nil {
		return err
	}
	g := v.group(h.Group)
	defer h.tellOfSuspension(v)
	switch {
	case awaitsArming(g):
		h.result.next("Once all hosts have joined, point the applications at the proxies. They keep their accounts; before defaults version 3, add each with `zeroctl user add NAME --existing`.")
		h.result.next("Then run `zeroctl setup --arm` on the host of %s. Until then nothing fails over.", g.Primary)
	case len(v.Members) < fullQuorum:
		h.result.next("The fleet survives the loss of a host once it has %d keepers. It has %d.", fullQuorum, len(v.Members))
	case h.Origin == clonedReplica:
		h.result.next("`zeroctl status` shows the fleet, and `zeroctl user add NAME --database NAME --replay` gives an application its account.")
		if !g.Suspended && !slices.ContainsFunc(g.Protections, phrase.IsArchiveOn) {
			h.result.next("`zeroctl backup enable %s --storage DIRECTORY` turns on backups, to a shared directory or to S3.", h.Group)
		}
	}
	if !g.Suspended && slices.ContainsFunc(g.Protections, func(p api.Protection) bool { return p.Name == api.ProtectionMessages && !p.Has }) {
		h.result.next("Nobody is told of an incident until `zeroctl notify add` has an email address, a chat's webhook or a pager.")
	}
	h.offerAlone(v)
	if err := h.tellOfClientAddress(ctx, g); err != nil {
		return err
	}
	if err := h.tellOfConsole(); err != nil {
		return err
	}
	if h.Invitation.Token == "" {
		return nil
	}
	var roster api.TrustStatusAnswer
	if err := h.fleet.read(ctx, api.TrustStatus, struct{}{}, &roster); err != nil {
		return err
	}
	if !slices.ContainsFunc(roster.Tokens, func(t api.PendingToken) bool { return t.Expires.Equal(h.Invitation.Expires) }) {
		h.result.next("`zeroctl invite` prints the line for a further host.")
		return nil
	}
	if !h.Restored {
		h.result.next("Copy %s to offline storage. It holds the CA's key, and rebuilds a lost site.", joinFile(api.RoleKeeper))
	}
	h.result.invite(v, h.listen(api.RoleKeeper), h.Group, h.Invitation)
	return nil
}
