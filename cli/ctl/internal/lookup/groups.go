package lookup

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/transport/api"
)

// Groups lists the host groups, or those of one name.
func Groups(ctx context.Context, a *app.App, name string) ([]api.Group, error) {
	return connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Group, string, error) {
		var list api.GroupListAnswer
		err := a.Conn.Read(ctx, api.GroupList, api.GroupListRequest{Name: name, Page: page}, &list)
		return list.Groups, list.Next, err
	})
}

// Group returns one host group.
func Group(ctx context.Context, a *app.App, name string) (api.Group, error) {
	groups, err := Groups(ctx, a, name)
	if err != nil || len(groups) == 0 || name == "" {
		return api.Group{}, cmp.Or(err, NoSuchGroup(name))
	}
	return groups[0], nil
}

// GroupNames lists candidates for shell completion.
func GroupNames(ctx context.Context, a *app.App) ([]string, error) {
	groups, err := Groups(ctx, a, "")
	out := make([]string, len(groups))
	for i, g := range groups {
		out[i] = g.Name + "\t" + g.Primary
	}
	return out, err
}

// NoSuchGroup is the error for an unknown host group.
func NoSuchGroup(name string) error {
	return api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", name)
}
