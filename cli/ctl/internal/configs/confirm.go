package configs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/internal/confedit"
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
	first, asks := err != nil && exit.APICode(err) == api.KeyMissing, a.Streams.InTTY && !f.yes
	switch {
	case first && asks:
		request.ConfirmRetention, err = confirmChange(ctx, a, name, nil, next)
		return err
	case first:
		return warnOfChange(ctx, a, name, nil, next, request)
	case err != nil:
		return err
	case request.Expect != "" && request.Expect != live.ConfigID:
		return nil // the keepers refuse the push
	}
	if next, err = keepSections(a, name, live, next, request); err != nil {
		return err
	}
	lost, err := undoneBy(ctx, a, live, request.Content)
	if err != nil {
		return err
	}
	if !asks {
		if err := judgeUnasked(a, name, f, live, next, lost); err != nil {
			return err
		}
		return warnOfChange(ctx, a, name, live, next, request)
	}
	request.Expect = live.ConfigID
	request.ConfirmRetention, err = confirmChange(ctx, a, name, live, next, lost...)
	return err
}

// keepSections gives the request the live backup policies and receivers that its file lacks, and returns what it then means.
func keepSections(a *app.App, name string, live *api.ConfigShowAnswer, file *conf.Config, request *api.ConfigPushRequest) (*conf.Config, error) {
	if _, err := parseStored(live); err != nil {
		if strings.Contains(live.Content, "backup:") && !file.HasBackup() || strings.Contains(live.Content, "notify:") && file.Notify == nil {
			return nil, exit.BadInputf("nothing was published, because %s lacks backup or notify, and this zeroctl cannot read those of version %s: "+
				"upgrade zeroctl, or copy them from `zeroctl config show`", name, live.ConfigID)
		}
		return file, nil
	}
	content, notes, err := confedit.KeepSections(request.Content, live.Content)
	if err != nil {
		return nil, exit.BadInputf("nothing was published, because %s lacks backup or notify, and cannot take the live ones: copy them from `zeroctl config show`: %w", name, err)
	}
	for _, note := range notes {
		a.Printer.Warn("%s %s", name, note)
	}
	request.Content = content
	return conf.Parse([]byte(content), conf.Options{Dev: true})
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

// confirmRollback is confirmPush for a rollback. It returns the push of warnOfRollback, if there is one.
func confirmRollback(ctx context.Context, a *app.App, yes bool, request *api.ConfigRollbackRequest) (*api.ConfigPushRequest, error) {
	live, err := Version(ctx, a, api.ConfigShowRequest{Cluster: request.Cluster})
	if err != nil {
		return nil, err
	}
	target, err := Version(ctx, a, api.ConfigShowRequest{Cluster: live.Cluster, ConfigID: request.ConfigID, ForRollback: true})
	if err != nil {
		return nil, err
	}
	change, asks := "the rollback to "+target.ConfigID, a.Streams.InTTY && !yes
	next, err := parseStored(target)
	switch {
	case err != nil && asks:
		return nil, err
	case err != nil:
		return nil, nil // the keepers judge a version that this zeroctl cannot read
	case !asks:
		return warnOfRollback(ctx, a, live, target, next, request)
	}
	request.Cluster, request.Expect = live.Cluster, cmp.Or(request.Expect, live.ConfigID)
	request.ConfirmRetention, err = confirmChange(ctx, a, change, live, next)
	return nil, err
}

func parseStored(v *api.ConfigShowAnswer) (*conf.Config, error) {
	parsed, err := conf.Parse([]byte(v.Content), conf.Options{Dev: true})
	if err != nil {
		return nil, fmt.Errorf("zeroctl cannot read version %s to tell what would be removed; upgrade zeroctl, or add --yes: %w", v.ConfigID, err)
	}
	return parsed, nil
}

// confirmChange returns an error unless the operator agrees to what a change removes, deletes or may misread, and otherwise
// the request's ConfirmRetention.
func confirmChange(ctx context.Context, a *app.App, change string, live *api.ConfigShowAnswer, next *conf.Config, lost ...undone) (string, error) {
	r, err := reviewOf(ctx, a, change, live, next)
	if err != nil {
		return "", err
	}
	r.removals = append(lists.Map(lost, undone.String), r.removals...)
	return r.backups.Confirmation(), r.ask(ctx, a, live)
}

// warnOfChange is confirmChange without a question. It confirms no retention, because scripts give --yes to every push.
// The request gets any retention that must stay.
func warnOfChange(ctx context.Context, a *app.App, change string, live *api.ConfigShowAnswer, next *conf.Config, request *api.ConfigPushRequest) error {
	if !next.HasBackup() {
		return nil
	}
	r, err := reviewOf(ctx, a, change, live, next)
	if err != nil {
		a.Printer.Warn("%s may shorten a backup retention: %v", change, errors.Unwrap(err))
		return nil
	}
	kept, err := r.warn(ctx, a, false)
	if err != nil {
		return err
	}
	return kept.writeTo(request)
}
