package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/proxysecrets"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// AddAccounts makes the invitation one for local proxies. It refuses an empty list, which would invite operators.
func (in *Invitation) AddAccounts(list string) error {
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		if name == "" {
			return errors.New("want the names of accounts, with commas between them")
		}
		in.accounts = append(in.accounts, name)
	}
	return nil
}

// inviteRequest decides what the token gives. The successor of a local proxy is one too.
func (f *fleet) inviteRequest(ctx context.Context, v view, in Invitation, lost lostHost, r *Result) (api.InviteRequest, error) {
	request := api.InviteRequest{Hosts: in.Hosts, ValidMs: in.Valid.Milliseconds()}
	request.Accounts = cmp.Or(strings.Join(slices.Compact(slices.Sorted(slices.Values(in.accounts))), ","), lost.proxy.Accounts)
	if request.Accounts == "" {
		return request, nil
	}
	request.Cluster = cmp.Or(v.group(in.Group).Cluster, lost.proxy.Cluster)
	switch {
	case v.hasOlderKeeper(): // it would ignore the accounts, and invite operators
		return request, refuse("a keeper is too old for local proxies: upgrade and restart all keepers first")
	case in.Group != "" && v.group(in.Group).Name == "":
		return request, refuse("there is no host group %s: `zeroctl status` shows them", in.Group)
	case request.Cluster == "" && slices.ContainsFunc(v.Groups, func(g api.Group) bool { return g.Cluster != v.Groups[0].Cluster }):
		return request, refuse("the fleet has several clusters: name the accounts' host group with --group")
	}
	var live api.ConfigShowAnswer
	if err := f.read(ctx, api.ConfigShow, api.ConfigShowRequest{Cluster: request.Cluster}, &live); err != nil {
		return request, err
	}
	parsed, err := conf.Parse([]byte(live.Content), conf.Options{})
	if err != nil {
		return request, fmt.Errorf("the live configuration: %w", err)
	}
	request.Cluster = parsed.Name
	return request, checkLocalAccounts(parsed, strings.Split(request.Accounts, ","), r)
}

// checkLocalAccounts refuses an account that no local proxy could serve, and says what its host needs besides the token.
func checkLocalAccounts(c *conf.Config, names []string, r *Result) error {
	var refs []conf.Ref
	serversOwn := false
	for _, g := range c.HostGroups {
		refs, serversOwn = append(refs, g.Password), serversOwn || g.ServerAccounts
	}
	for _, name := range names {
		u, listed := c.User(name)
		switch {
		case !listed && !serversOwn:
			return refuse("cluster %s has no user %q: add it with `zeroctl user add`", c.Name, name)
		case !listed:
			r.next("%s is not in the configuration, so the primary must have an account of that name that admits the new host.", name)
			continue
		case u.Removed():
			return refuse("user %q was removed from cluster %s: add it again with `zeroctl user add`", name, c.Name)
		case u.Networks != "":
			r.next("User %s is limited to the networks %s. A local proxy's clients come from 127.0.0.1 or socket.", name, u.Networks)
		}
		refs = append(refs, u.Password, u.SecondPassword, u.BackendPassword)
	}
	for _, ref := range slices.Compact(slices.Sorted(slices.Values(refs))) {
		if _, carried := proxysecrets.NameIn(string(ref)); ref != "" && !carried {
			r.next("The keepers do not carry the password %s, so give it to the new host yourself.", ref)
		}
	}
	return nil
}
