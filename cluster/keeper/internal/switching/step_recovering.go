package switching

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// recovering releases the held writes to the new primary. The step lasts until they can commit, so its end is that of the pause.
func (d *driver) recovering(ctx context.Context, s *fsm.Switch) outcome {
	n, err := d.recoverProxies(ctx, s, s.To, candidate(s))
	if !d.site.Writes() { // no client's commit waits
		return next(fsm.StateRepointing, noteOf(fmt.Sprintf("%d proxies know the role %s, and refuse writes", n, d.site.Role), err))
	}
	note := noteOf(fmt.Sprintf("%d proxies write again", n), err)
	if d.promoted != nil {
		d.repointRest(ctx, s) // the first acknowledgement may have to come from one of them
		if !d.awaitCommits(ctx, s) {
			note = phrase.CommitsWaited(note)
		}
	}
	return next(fsm.StateRepointing, note)
}

// recoverProxies lets every proxy write to the primary. A proxy that missed an order is pointed first.
func (d *driver) recoverProxies(ctx context.Context, s *fsm.Switch, index int, primary api.Datasource) (int, error) {
	meta, state, era, lossless := d.meta(), d.Env.Store.State(), "", ""
	if g := state.Group(s.Group); g != nil && g.Generation == s.Generation { // a later era may have another primary
		era, lossless = d.Replicas.Confirmed(g).Era, g.Lossless(state)
	}
	body := api.RecoverWritingProxyDatasourceRequest{HostGroup: s.Group, Index: index, Primary: primary, Site: d.site}
	point := api.SwitchProxyDatasourceRequest{HostGroup: s.Group, ToIndex: index, Primary: primary}
	return d.everyProxy(ctx, s, d.Waits.Inform, func(ctx context.Context, p *fsm.Proxy) error {
		body := body
		beat := d.Presence.Proxy(p)
		body.ReplayHold = d.ReplayHolds.For(s.Group, beat)
		if beat.Confirmed != nil {
			body.Era, body.Lossless = era, lossless
			body.OthersReplay = beat.KnowsReplay && slices.Contains(d.Presence.OthersReplaying(p), s.Group)
		}
		err := d.orderProxy(ctx, p, api.RecoverWritingProxyDatasource, meta, body)
		if code, _ := api.CodeOf(err); code != api.IdentityMismatch && code != api.NotReady {
			return err
		}
		if err := d.orderProxy(ctx, p, api.SwitchProxyDatasource, meta, point); err != nil {
			return err
		}
		return d.orderProxy(ctx, p, api.RecoverWritingProxyDatasource, meta, body)
	})
}
