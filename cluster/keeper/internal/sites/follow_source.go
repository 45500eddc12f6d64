package sites

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

const (
	maxLogin = 1 << 10
	maxCA    = 200 << 10 // a hosted database's bundle for all regions
)

// following is a request to follow, and what it has found out.
type following struct {
	*Sites
	site.FollowRequest
	state *fsm.State
	g     *fsm.HostGroup

	to     fsm.Site
	source site.Source
	other  report  // of a source that is a fleet
	main   clients // of that fleet
	here   clients
	found  site.Inspection
	guest  *route // set if an invitation is still to be spent
}

// findSource fills in the source and its record, and changes nothing.
func (f *following) findSource(ctx context.Context) (err error) {
	switch {
	case f.Outside != nil && f.Invitation != nil:
		return api.Errorf(api.BadRequest, "a group follows another fleet or an outside source, not both")
	case f.g.Site.Writes() && f.g.Site.Paired():
		return refused("host group %s is the main site of a pair, and two sites cannot follow each other: `zeroctl site promote %[1]s` "+
			"at the standby swaps their roles, and `zeroctl site forget %[1]s` here ends the pair", f.g.Name)
	case f.now() < f.g.Site.Invited:
		return refused("host group %s has invited a standby, and can follow neither itself nor that one: run this command at the other site, "+
			"or withdraw the invitation with `zeroctl site forget %[1]s`", f.g.Name)
	case f.Outside != nil:
		return f.findOutside()
	case f.Invitation != nil:
		return f.findInviter(ctx)
	case f.g.Site.Writes():
		return refused("host group %s follows nothing yet: name a server, or the keeper and the token that `zeroctl site invite` prints", f.g.Name)
	case f.g.Site.Paired():
		r, err := f.ask(ctx, f.state, f.g, question{Name: callOffer})
		return f.takeOffer(r, err)
	}
	f.source, err = f.Source(f.state, f.g)
	return err
}

func (f *following) findOutside() error {
	given := f.Outside
	switch {
	case f.g.Site.Paired():
		return refused("host group %s belongs to a pair of sites, and follows only the other one", f.g.Name)
	case len(given.Addresses) == 0 || given.User == "" || given.Password == "":
		return api.Errorf(api.BadRequest, "an outside source needs an address, a user and a password")
	case len(given.User)+len(given.Password) > maxLogin || len(given.CA) > maxCA:
		return api.Errorf(api.TooLarge, "a source's user and password have at most %d bytes, and its CA %d", maxLogin, maxCA)
	}
	if f.g.Site.Writes() || f.to.Outside.Addresses != joined(given.Addresses) {
		f.to.SetSourceEvents(nil) // they ran at another source
	}
	f.to.Outside = fsm.SiteOutside{Addresses: joined(given.Addresses), User: given.User, CA: given.CA, State: f.to.Outside.State}
	f.source = outsideOf(f.to)
	f.source.Password = given.Password
	return checkAddresses(given.Addresses)
}

// findInviter tries a stored key before the token, which an interrupted request may have spent.
func (f *following) findInviter(ctx context.Context) error {
	keeper := []string{f.Invitation.Keeper}
	if err := checkAddresses(keeper); err != nil {
		return err
	}
	if f.Invitation.Token == "" {
		return api.Errorf(api.BadRequest, "the token is missing: `zeroctl site invite` prints it at the main site")
	}
	offer := question{Name: callOffer}
	if key, err := f.Secrets.Read(f.state, sitekey.KeySecret(f.g.Name)); err == nil {
		for _, side := range []uint8{sitekey.Follower, sitekey.Inviter} {
			if r, err := f.send(ctx, route{f.g.Name, key.Value, side, keeper}, offer); !has(err, api.Conflict) {
				f.pairAs(side)
				return f.takeOffer(r, err)
			}
		}
	}
	f.guest = &route{f.g.Name, f.Invitation.Token, sitekey.Guest, keeper}
	f.to.Peer = fsm.SitePeer{}
	f.pairAs(sitekey.Follower)
	if err := f.takeOffer(f.send(ctx, *f.guest, offer)); err != nil {
		return err
	}
	later := *f.guest
	later.keepers = f.other.Keepers
	if _, err := f.send(ctx, later, offer); err != nil {
		return refused("the main site's keepers are not reached at their own addresses: repeat `zeroctl site invite` with --keepers-at and --proxies-at (%s)", words(err))
	}
	return nil
}

func (f *following) pairAs(side uint8) {
	if f.to.Peer.Side != side {
		f.to.Peer, f.to.Outside = fsm.SitePeer{Side: side}, fsm.SiteOutside{}
		f.to.SetSourceEvents(nil) // they ran at another source
	}
}

func (f *following) takeOffer(r reply, err error) error {
	if err := cmp.Or(err, r.result(nil)); err != nil {
		return forOperator(err)
	}
	f.other = r.Report
	if f.other.Role != api.SiteMain {
		return refused("the other site has the role %s, and two sites cannot follow each other: run `zeroctl site promote %s` at one of them", f.other.Role, f.g.Name)
	}
	if f.guest == nil && f.g.Site.Yielded {
		return api.Errorf(api.NotReady, "a move of host group %s is ending: try again", f.g.Name)
	}
	f.to.Peer = f.other.update(f.to.Peer)
	f.to.Epoch = max(f.to.Epoch, f.other.Epoch)
	f.source = sourceOf(f.g.Name, f.to)
	var o offer
	if err := json.Unmarshal(r.Data, &o); err != nil {
		return err
	}
	f.source.Password, f.main = o.Password, o.Clients
	return checkPair(f.report(f.state, f.g), f.other)
}

// forOperator keeps zeroctl from taking the other site's silence for that of its own keepers.
func forOperator(err error) error {
	if has(err, api.NetConnect) {
		return refused("%s", words(err))
	}
	return err
}

// join spends the invitation for a new key of the pair.
func (f *following) join(ctx context.Context) error {
	q := question{Name: callJoin, Key: rand.Text() + rand.Text(), Report: f.report(f.state, f.g)}
	q.Report.Keepers, q.Report.Proxies = addresses(f.state, f.g, f.to.Reached)
	if err := f.keep(ctx, sitekey.KeySecret(f.g.Name), "", q.Key); err != nil {
		return err
	}
	r, err := f.send(ctx, *f.guest, q)
	if err := cmp.Or(err, r.result(nil)); err != nil {
		return forOperator(err)
	}
	f.to.Epoch, f.to.Yielded = r.Report.Epoch, false
	f.remember(f.g.Name, func(m *memory) { *m = memory{} })
	return nil
}
