package setup

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
)

// start gives a daemon its token unless it has enrolled, and starts it.
func (h *host) start(ctx context.Context, request api.TokenRequest) error {
	request.Name = h.Name
	if !exists(filepath.Join(link.TrustDir(dataDir(request.Role)), "identity.pem")) {
		var answer api.TokenAnswer
		err := h.fleet.write(ctx, api.TrustToken, request, &answer)
		switch {
		case err == nil:
			err = writeJoinFile(request.Role, []byte(answer.Token+"\n"))
		case hasCode(err, api.Conflict) && exists(joinFile(request.Role)):
			err = nil // it has just used the token of an interrupted run
		}
		if err != nil {
			return err
		}
	}
	return systemctl(ctx, "enable", "--now", program(request.Role))
}

func notUp(role, how string) error {
	return fmt.Errorf("%s %s: `journalctl -u %[1]s` says why", program(role), how)
}

func (h *host) keeperStep() step {
	return step{api.RoleKeeper, "Start a keeper on " + h.listen(api.RoleKeeper) + ".", func(ctx context.Context) error {
		if err := h.writeKeeper(0); err != nil {
			return err
		}
		if err := h.start(ctx, api.TokenRequest{Role: api.RoleKeeper}); err != nil {
			return err
		}
		return h.fleet.until(ctx, patience, func(v view) error {
			if !v.keeper(h.Name).Voter {
				return notUp(api.RoleKeeper, "has no vote, as when the other keepers cannot reach "+h.listen(api.RoleKeeper))
			}
			return nil
		})
	}}
}

func (h *host) proxyStep() step {
	return step{api.RoleProxy, "Start a proxy for the applications on " + h.listen(api.RoleProxy) + ".", func(ctx context.Context) error {
		if err := h.writeProxy(); err != nil {
			return err
		}
		if err := h.start(ctx, api.TokenRequest{Role: api.RoleProxy, Cluster: h.Cluster, Node: h.Relay}); err != nil {
			return err
		}
		return h.fleet.until(ctx, patience, func(v view) error {
			if p := v.proxy(h.Name); len(v.Groups) > 0 && (p.Status != api.StatusUp || !p.Connected) { // without a group it has no configuration
				return notUp(api.RoleProxy, "is not up ("+cmp.Or(p.ConfError, p.Status, "unknown to the keepers")+")")
			}
			return nil
		})
	}}
}

func (h *host) agentStep() step {
	text := "Start the agent. Enable " + h.Unit + " with zero's drop-ins, so that a stop of the primary becomes a switchover."
	return step{api.RoleAgent, text, func(ctx context.Context) error {
		if err := h.writeAgent(); err != nil {
			return err
		}
		if err := h.start(ctx, api.TokenRequest{Role: api.RoleAgent, Datasource: h.Server.Address()}); err != nil {
			return err
		}
		if err := h.installDropIns(ctx); err != nil {
			return err
		}
		return h.awaitAgent(ctx)
	}}
}

// awaitAgent waits until the agent reports on its server, and has made a primary writable.
func (h *host) awaitAgent(ctx context.Context) error {
	return h.fleet.until(ctx, patience, func(v view) error {
		switch a, g := v.agent(h.Server.Address()), v.group(h.Group); {
		case a.Status != api.StatusUp || !a.Connected || a.MySQL.Status != 1:
			return notUp(api.RoleAgent, "does not report a running server")
		case g.Primary == a.Address && g.Frozen == "" && v.fenced(g):
			return notUp(api.RoleAgent, "keeps the primary read-only")
		}
		return nil
	})
}
