package setup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
)

// surveyInheritance says which of the primary's options the server gets, and which not. It returns the names of both.
func (h *host) surveyInheritance(ctx context.Context, primary dbserver.Peer) []string {
	in, err := h.Server.Inherit(ctx, h.login, primary.Variables)
	h.obstacle(dbserver.OfServer, err)
	taken := slices.Sorted(maps.Keys(in.Values))
	if len(taken) > 0 {
		h.result.note("The server gets the primary's %s, in %s.", strings.Join(taken, ", "), h.Server.InheritedFile())
	}
	if len(in.Left) > 0 {
		h.result.Advise(dbserver.OfServer, "the server keeps its own %s, which can refuse a switchover, or change what applications see after a failover: "+
			"give it the primary's value in an option file, once it has the files and tables that this needs", strings.Join(in.Left, ", "))
	}
	return append(taken, in.Left...)
}

// inherit writes those options for a replica's restart.
func (h *host) inherit(ctx context.Context, secrets groupSecrets) error {
	if !h.Origin.isReplica() {
		return nil
	}
	v, err := h.fleet.view(ctx)
	if err != nil {
		return err
	}
	primary, err := dbserver.Visit(ctx, v.group(h.Group).Primary, secrets.Probe)
	if err != nil {
		return err
	}
	// Some of the options decide who logs in, so their source must be as certain as that of the rows.
	if h.Server.Protection == dbserver.Verified && secrets.ca.Protection([]dbserver.Peer{primary}) != dbserver.Verified {
		return fmt.Errorf("the primary %s shows no certificate of the group's CA: check its ssl_cert", primary.Address)
	}
	admin, _, err := h.running(ctx)
	if err != nil {
		return err
	}
	in, err := h.Server.Inherit(ctx, admin, primary.Variables)
	if err != nil {
		return err
	}
	return h.Server.WriteInherited(in.Values)
}
