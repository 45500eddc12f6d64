package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/retention"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// A keeper of 0.5 cannot store that a short retention is unconfirmed. While there is one, a script's change is published with the
// former retention, so that it neither fails nor deletes more than before.

// retentions are by host group.
type retentions map[string]time.Duration

// keptRetentions returns those that must stay in an unconfirmed change, and warns of each.
func keptRetentions(ctx context.Context, a *app.App, r retention.Review) (retentions, error) {
	groups := slices.Sorted(maps.Keys(r.Former))
	if len(groups) == 0 {
		return nil, nil
	}
	if !r.Unguarded {
		var cluster api.ClusterViewAnswer
		if err := a.Conn.Read(ctx, api.ClusterView, struct{}{}, &cluster); err != nil {
			return nil, fmt.Errorf("read the keepers' versions: %w", err)
		}
		level, _ := fsm.Needs(fsm.Header{}, &fsm.PublishConfig{UnconfirmedRetention: groups})
		if !slices.ContainsFunc(cluster.Members, func(m api.Member) bool { return m.FeatureLevel != 0 && m.FeatureLevel < level }) {
			return nil, nil
		}
	}
	for _, group := range groups {
		period := "ever"
		if former := r.Former[group]; former > 0 {
			period = retention.Words(former)
		}
		a.Printer.Warn("host group %s keeps its backups for %s instead, because a keeper is too old to store an unconfirmed retention below one day: "+
			"correct it, or run `zeroctl backup enable %[1]s --retention TIME --retention-confirmed TIME`", group, period)
	}
	return r.Former, nil
}

// writeTo puts the retentions into a request's document.
func (kept retentions) writeTo(request *api.ConfigPushRequest) error {
	for group, former := range kept {
		content, err := confedit.SetBackup(group, map[string]string{"retention": former.String()})(request.Content)
		if err != nil {
			return fmt.Errorf("nothing was published, because the retention of host group %s could not be kept: %w", group, err)
		}
		request.Content = content
	}
	return nil
}

// warnOfRollback is warnOfChange for a rollback. If a retention must stay, it returns the push that takes the rollback's place.
func warnOfRollback(ctx context.Context, a *app.App, live, target *api.ConfigShowAnswer, next *conf.Config, r *api.ConfigRollbackRequest) (*api.ConfigPushRequest, error) {
	change := "the rollback to " + target.ConfigID
	push := &api.ConfigPushRequest{Content: target.Content, Comment: cmp.Or(r.Comment, change), Expect: cmp.Or(r.Expect, live.ConfigID), WaitMS: r.WaitMS, Allow: r.Allow}
	if err := warnOfChange(ctx, a, change, live, next, push); err != nil || push.Content == target.Content {
		return nil, err
	}
	was, err := parseStored(live)
	if err != nil {
		return nil, err
	}
	for _, g := range next.HostGroups {
		if _, known := was.HostGroup(g.Name); !known { // a push could give it another primary than its last one
			return nil, api.Errorf(api.UpgradeFirst, "nothing was published, because only an unchanged version can bring host group %s back: "+
				"confirm the retention on a terminal, or upgrade the keepers", g.Name)
		}
	}
	return push, nil
}
