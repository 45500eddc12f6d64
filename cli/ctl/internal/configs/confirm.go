package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// YesFlag adds --yes.
func YesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVar(yes, "yes", false, "remove host groups, servers, users and passwords without asking")
}

// confirmPush asks before a push removes or undoes anything. On a terminal it binds the request to the version that it has compared.
func confirmPush(ctx context.Context, a *app.App, name string, f pushFlags, next *conf.Config, request *api.ConfigPushRequest) error {
	live, err := Version(ctx, a, api.ConfigShowRequest{Cluster: next.Name})
	switch {
	case err != nil && exit.APICode(err) == api.KeyMissing:
		return nil // the cluster's first version
	case err != nil:
		return err
	case request.Expect != "" && request.Expect != live.ConfigID:
		return nil // the keepers refuse the push
	}
	lost, err := undoneBy(ctx, a, live, request.Content)
	if err != nil {
		return err
	}
	if !a.Streams.InTTY || f.yes {
		return judgeUnasked(a, name, f, live, next, lost)
	}
	request.Expect = live.ConfigID
	return confirmRemovals(ctx, a, name, live, next, lost...)
}

// aimRollback fills in the version before the live one. It refuses if the live version is a rollback itself, because
// the version before that is the one that somebody has just taken back.
func aimRollback(ctx context.Context, a *app.App, request *api.ConfigRollbackRequest) error {
	live, err := Version(ctx, a, api.ConfigShowRequest{Cluster: request.Cluster})
	if err != nil {
		return err
	}
	versions, err := listConfigs(ctx, a, live.Cluster, 0)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(versions, func(v api.ConfigInfo) bool { return v.ConfigID == live.ConfigID })
	if i < 0 || i+1 == len(versions) {
		return api.Errorf(api.KeyMissing, "cluster %s has no version before %s", live.Cluster, live.ConfigID)
	}
	previous := versions[i+1].ConfigID
	if live.Of != "" {
		return &exit.Error{Code: exit.Refused, API: api.Conflict, Err: fmt.Errorf("nothing was published: the live version %s is already a rollback, "+
			"from %s to %s, and another would bring %[2]s back. Name the version that you want: `zeroctl config list` shows them", live.ConfigID, previous, live.Of)}
	}
	request.Cluster, request.ConfigID, request.Expect = live.Cluster, previous, live.ConfigID
	return nil
}

// confirmRollback is confirmPush for a rollback.
func confirmRollback(ctx context.Context, a *app.App, request *api.ConfigRollbackRequest) error {
	live, err := Version(ctx, a, api.ConfigShowRequest{Cluster: request.Cluster})
	if err != nil {
		return err
	}
	request.Cluster, request.Expect = live.Cluster, cmp.Or(request.Expect, live.ConfigID)
	target, err := Version(ctx, a, api.ConfigShowRequest{Cluster: live.Cluster, ConfigID: request.ConfigID})
	if err != nil {
		return err
	}
	next, err := parseStored(target)
	if err != nil {
		return err
	}
	return confirmRemovals(ctx, a, "the rollback to "+target.ConfigID, live, next)
}

func parseStored(v *api.ConfigShowAnswer) (*conf.Config, error) {
	parsed, err := conf.Parse([]byte(v.Content), conf.Options{Dev: true})
	if err != nil {
		return nil, fmt.Errorf("zeroctl cannot read version %s to tell what would be removed; upgrade zeroctl, or add --yes: %w", v.ConfigID, err)
	}
	return parsed, nil
}

// confirmRemovals lists on stderr what a change removes, and returns an error unless the operator agrees.
func confirmRemovals(ctx context.Context, a *app.App, change string, live *api.ConfigShowAnswer, next *conf.Config, lost ...undone) error {
	parsed, err := parseStored(live)
	if err != nil {
		return err
	}
	removals := append(lists.Map(lost, undone.String), conf.Removals(parsed, next)...)
	if len(removals) == 0 {
		return nil
	}
	t := text.NewWriter(a.Streams.Err, a.Streams.Color(a.Streams.ErrTTY))
	t.Line("Compared with the live version %s of cluster %s, %s", live.ConfigID, live.Cluster, change)
	for _, line := range removals {
		t.Marked(text.Bad, "  %s", line)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("write the question: %w", err)
	}
	if err := input.Confirm(ctx, a, "Publish it?"); err != nil {
		return fmt.Errorf("nothing was published: %w", err)
	}
	return nil
}
