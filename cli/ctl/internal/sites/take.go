package sites

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// settingsPatience bounds the wait for the servers to take the source's settings.
const settingsPatience = 2 * time.Minute

func (r *run) editor() *configs.Editor {
	e := &configs.Editor{App: r.a, Yes: true}
	e.Cluster = r.group.Cluster
	return e
}

func untaken(err error) error {
	return fmt.Errorf("the servers do not take the source's settings, and would keep a value of your own from `zeroctl group set`: %w", err)
}

// trySettings adds to the plan's obstacles what the servers say against its settings.
func (r *run) trySettings(ctx context.Context) {
	if len(r.plan.Settings) == 0 {
		return
	}
	if _, err := r.editor().TrySettings(ctx, r.group.Name, confedit.Follow(r.group.Name, r.plan), nil); err != nil {
		r.plan.Obstacles = append(r.plan.Obstacles, untaken(err).Error())
	}
}

// take puts a plan's settings and users' keys into the configuration. It returns once the servers run with those settings.
func (r *run) take(ctx context.Context, plan site.Plan) error {
	if len(plan.Settings)+len(plan.Users) == 0 && plan.Followed == nil {
		return nil
	}
	e := r.editor()
	comment, edit := "site: take over the source's settings and users' options of "+r.group.Name, confedit.Follow(r.group.Name, plan)
	if len(plan.Settings) == 0 {
		if _, err := e.Apply(ctx, comment, edit); err != nil {
			return fmt.Errorf("copy each user's options from the main site, which `zeroctl config edit` can do too: %w", err)
		}
		return nil
	}
	if err := e.ApplySettings(ctx, r.group.Name, comment, edit, nil); err != nil {
		return untaken(err)
	}
	_, err := e.AwaitSettings(ctx, r.group.Name, nil, settingsPatience)
	return err
}

// takeRest takes the settings that need the copy, such as a named time zone.
func (r *run) takeRest(ctx context.Context) error {
	var plan site.Plan
	if err := r.a.Conn.Write(ctx, planPatience, api.SiteFollow, site.FollowRequest{HostGroup: r.group.Name, Lists: true}, &plan); err != nil {
		return err
	}
	return r.take(ctx, plan)
}
