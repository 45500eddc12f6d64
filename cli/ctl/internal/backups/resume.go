//go:build linux && !portable

package backups

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/users"
	"github.com/zerokeeper/zero/transport/api"
)

// resume ends the suspension of a site that was rebuilt from backups.
func resume(ctx context.Context, a *app.App, cluster api.ClusterViewAnswer) error {
	if cluster.Trust != nil && cluster.Trust.Version > 0 { // a second site needs a CA
		dropReaders(ctx, a, cluster.Groups)
	}
	if err := a.Conn.Write(ctx, 0, api.FleetResume, struct{}{}, nil); err != nil {
		return err
	}
	if !slices.ContainsFunc(cluster.Groups, func(g api.Group) bool { return g.Site != nil && len(g.Site.Keepers) > 0 }) {
		return nil
	}
	groups, err := lookup.Groups(ctx, a, "") // no group was thawed, so the pairs have ended only now
	if err != nil {
		return fmt.Errorf("the site is resumed, but keeps its former second site's account until `zeroctl site forget`: %w", err)
	}
	dropReaders(ctx, a, groups)
	return nil
}

// dropReaders keeps the original's standby from replicating from this site, if it has the original's addresses.
func dropReaders(ctx context.Context, a *app.App, groups []api.Group) {
	for _, g := range groups {
		if err := users.AtSite(a, g).DropReader(ctx); err != nil {
			a.Printer.Warn("if host group %s had a second site, its account may stay until `zeroctl site forget %[1]s`: %v", g.Name, err)
		}
	}
}
