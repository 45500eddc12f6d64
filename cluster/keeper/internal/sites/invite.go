package sites

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
)

const invitationTime = time.Hour

// invite replaces an open invitation, so that a token that has leaked can be withdrawn.
func (s *Sites) invite(ctx context.Context, c *rpc.Request[site.InviteRequest]) (none site.Invitation, _ error) {
	state, g, err := s.begin(ctx, c.Body.HostGroup)
	if err != nil {
		return none, err
	}
	defer s.end()
	to := g.Site
	to.Role, to.Invited = fsm.SiteMain, s.now()+int64(invitationTime)
	to.Reached, err = reachedAt(to.Reached, c.Body.Reached)
	keepers, proxies := addresses(state, g, to.Reached)
	switch {
	case err != nil:
		return none, err
	case !g.Site.Writes():
		return none, refused("host group %s has the role %s, and only a main site is followed: `zeroctl site promote %[1]s` makes it one", g.Name, g.Site.Role)
	case g.Site.Paired():
		return none, refused("host group %s has a second site already, at %s: `zeroctl site forget %[1]s` makes room for another", g.Name, g.Site.Peer.Addresses.Keepers)
	case len(proxies) == 0 || len(keepers) == 0:
		return none, refused("cluster %s has no proxy, and a standby replicates through one: start a proxy first", g.Cluster)
	}
	if err := s.checkFleet(state, g); err != nil {
		return none, err
	}
	if _, err := s.Secrets.Read(state, site.PasswordSecret(g.Name)); err != nil {
		return none, err
	}
	invitation := site.Invitation{Keeper: keepers[0], Token: "site-" + rand.Text()}
	if own := state.Member(s.Env.MemberID()); own != nil && to.Reached.Keepers == "" {
		invitation.Keeper = own.Address // it is known to run
	}
	if err := s.keep(ctx, sitekey.TokenSecret(g.Name), "", invitation.Token); err != nil {
		return none, err
	}
	return invitation, s.change(ctx, g, to, "another fleet is invited as the standby")
}

// admit spends the invitation. The guest has stored the key that it brings, so it can go on if the answer is lost.
func (s *Sites) admit(ctx context.Context, call sitekey.Call, q question) error {
	state, g, err := s.begin(ctx, call.HostGroup)
	if err != nil {
		return err
	}
	defer s.end()
	if call.Open(s.keyOf(state, call), &q) != nil || q.Key == "" { // another guest may have had its turn first
		return errUnknown
	}
	if err := checkPair(s.report(state, g), q.Report); err != nil {
		return err
	}
	if err := s.keep(ctx, sitekey.KeySecret(g.Name), "", q.Key); err != nil {
		return err
	}
	to := g.Site
	to.Invited, to.Peer = 0, q.Report.update(fsm.SitePeer{Side: sitekey.Inviter})
	to.Epoch = max(to.Epoch, q.Report.Epoch) + 1
	to.Revision++
	s.remember(g.Name, func(m *memory) { *m = memory{heard: time.Now(), answered: time.Now()} })
	return s.change(ctx, g, to, "the fleet at "+to.Peer.Addresses.Keepers+" has taken the invitation")
}
