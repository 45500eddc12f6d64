package configs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/tuning"
	"github.com/zerokeeper/zero/transport/wire"
)

// basicSyntax says how to write a configuration that older keepers can parse.
const basicSyntax = "write true and false, sizes in bytes, durations without d or w, prefer and never without brackets, no leading zeros and no tabs"

// draft is a version that is about to be published.
type draft struct {
	parsed  *conf.Config
	content []byte
	author  string
	comment string
	of      string // the older version with this content
	edit    bool   // a single edit: the version's last digit rises
	expect  string // refuse unless this is the live version; empty: any
	allow   string // the request's Allow
	confirm string // the request's ConfirmRetention
	undo    bool   // the keepers take back a version that a proxy refused
	move    move
}

// contentFor returns what an operator's rollback to a version publishes, and says which live sections stay.
func (pub *Publisher) contentFor(state *fsm.State, target *fsm.Config) (content []byte, warnings []string, err error) {
	content, err = rollbackContent(state, target)
	live := state.LiveConfig(target.Cluster)
	if err != nil || pub.KeepSections == nil {
		return content, nil, err
	}
	if _, err := conf.Parse(live.Content, conf.Options{Dev: true}); err != nil {
		return content, nil, nil // a rollback is the way out of a version that nobody can read, and removalsOf warns of it
	}
	kept, notes, err := pub.KeepSections(string(content), string(live.Content))
	if err != nil {
		return nil, nil, api.Errorf(api.ConfigCheck, "version %s cannot take the live backup policies and receivers, so edit its text and push that: %v", target.ConfigID, err)
	}
	for _, note := range notes {
		warnings = append(warnings, "version "+target.ConfigID+" "+note)
	}
	return []byte(kept), warnings, nil
}

// draftOf makes a draft that returns to an older version, with that content.
func (pub *Publisher) draftOf(target *fsm.Config, content []byte, author, comment string) (draft, error) {
	parsed, err := conf.Parse(content, conf.Options{Dev: pub.Dev})
	if err != nil {
		return draft{}, &api.Error{Code: api.ConfigCheck, Msg: err.Error()}
	}
	return draft{parsed: parsed, content: content, author: author, comment: comment, of: target.ConfigID}, nil
}

// publish makes a configuration live, once per session and sequence, and returns its version. Calls are serialised, and
// draft gets the newest state.
func (pub *Publisher) publish(ctx context.Context, req *wire.Request, draft func(*fsm.State) (draft, error)) (id string, warnings []string, err error) {
	select {
	case pub.publishing <- struct{}{}:
		defer func() { <-pub.publishing }()
	case <-ctx.Done():
		return "", nil, api.Errorf(api.Deadline, "another configuration is being published: %v", ctx.Err())
	}
	state, err := pub.Settled(ctx) // includes a version whose outcome was in doubt
	if err != nil {
		return "", nil, err
	}
	e, err := draft(state)
	result, again, replyErr := propose.Replied(state, req)
	if replyErr != nil {
		return "", nil, notBusy(result, replyErr)
	}
	if err == nil {
		warnings, err = warningsOf(e.parsed, state, e.move)
	}
	if again { // already published, so err is irrelevant
		return string(result.Data), warnings, nil
	}
	if err := cmp.Or(e.checkExpected(state), err); err != nil { // an outdated edit is made again, whatever else is wrong with it
		return "", nil, err
	}
	p, err := e.command(state)
	if err != nil {
		return "", nil, err
	}
	if err := checkCluster(state, p); err != nil {
		return "", nil, err
	}
	if err := pub.checkMove(state, e.move); err != nil {
		return "", nil, err
	}
	if err := pub.checkFlavors(state, p); err != nil {
		return "", nil, err
	}
	if err := pub.checkEdition(state, &e, p); err != nil {
		return "", nil, err
	}
	kept, err := e.keepPrimaries(state, p.Groups)
	if err != nil {
		return "", nil, err
	}
	untried, err := pub.checkServiceAddress(ctx, state, &e)
	if err != nil {
		return "", nil, err
	}
	warnings = slices.Concat(warnings, kept, untried)
	if p.Extended && conf.Extended(conf.ForProxies(p.Content)) {
		warnings = append(warnings, "older proxies will refuse this version, because it is too large in the basic syntax that they read: upgrade them first")
	}
	result, err = pub.Env.Propose(ctx, req, p)
	if old, ok := errors.AsType[*api.Error](err); ok && old.Code == api.UpgradeFirst && untilUpgraded(p) != "" {
		return "", nil, &api.Error{Code: old.Code, Data: old.Data, Msg: old.Msg + "; until then, " + untilUpgraded(p)}
	}
	if err != nil {
		return "", nil, notBusy(result, err)
	}
	pub.Env.Log.Info("configuration published", "cluster", p.Cluster, "config", p.ConfigID, "replaces", p.Previous, "of", p.Of, "author", p.Author)
	return string(result.Data), warnings, nil
}

// checkCluster refuses a host group of another cluster. The state machine does so too, but cannot guess the likely cause.
func checkCluster(state *fsm.State, p *fsm.PublishConfig) error {
	for _, spec := range p.Groups {
		if g := state.Group(spec.Name); g != nil && !g.Removed && g.Cluster != p.Cluster {
			return api.Errorf(api.ConfigCheck, "host group %s belongs to cluster %s, but this file is for cluster %s: correct basic.config_name, or choose another name for the group",
				spec.Name, g.Cluster, p.Cluster)
		}
	}
	return nil
}

// notBusy turns a version conflict into StaleGeneration, because clients would retry Busy in vain.
func notBusy(result fsm.Result, err error) error {
	if result.Code == fsm.CodeBusy {
		return &api.Error{Code: api.StaleGeneration, Msg: result.Msg}
	}
	return err
}

// checkExpected refuses a draft that was made from another version than the live one. The draft may have failed.
func (e *draft) checkExpected(state *fsm.State) error {
	if e.expect == "" || e.parsed == nil {
		return nil
	}
	id := ""
	if live := state.LiveConfig(e.parsed.Name); live != nil {
		id = live.ConfigID
	}
	if id != e.expect {
		return api.Errorf(api.StaleGeneration, "the live version of cluster %s is %q, not %q: look at it and try again", e.parsed.Name, id, e.expect)
	}
	return nil
}

// command gives the draft its number.
func (e *draft) command(state *fsm.State) (*fsm.PublishConfig, error) {
	p := &fsm.PublishConfig{
		Cluster: e.parsed.Name, Content: e.content, Digest: conf.Digest(e.content), Author: e.author, Comment: e.comment, Of: e.of,
		Groups:   groupSpecs(e.parsed),
		Extended: conf.Extended(e.content),
		Backup:   e.parsed.HasBackup(),
		Routing:  e.parsed.NeedsRouting(),
		Sessions: e.parsed.HasSessionKeys(),
		Notify:   e.parsed.Notify != nil,
	}
	p.ServerSettings, p.LaterValues = e.parsed.HasSettings(), e.parsed.HasLaterValues()
	p.UnconfirmedRetention = e.unconfirmed(state)
	for _, g := range e.parsed.HostGroups {
		p.TrustSetting = p.TrustSetting || g.Settings[tuning.TrustCreators] != ""
	}
	p.MovedFrom, p.MovedTo = e.move.from, e.move.to
	version := conf.Version{}
	if live := state.LiveConfig(p.Cluster); live != nil {
		v, err := conf.ParseVersion(live.ConfigID)
		if err != nil {
			return nil, api.Errorf(api.DataRead, "the live version of cluster %s: %v", p.Cluster, err)
		}
		version, p.Previous = v, live.ConfigID
	}
	p.ConfigID = version.NextFull().String()
	if e.edit && p.Previous != "" {
		p.ConfigID = version.NextEdit().String()
	}
	return p, nil
}

// groupSpecs is what the state machine needs of a configuration.
func groupSpecs(parsed *conf.Config) []fsm.GroupSpec {
	specs := make([]fsm.GroupSpec, 0, len(parsed.HostGroups))
	for i := range parsed.HostGroups {
		g := &parsed.HostGroups[i]
		specs = append(specs, fsm.GroupSpec{Name: g.Name, Datasources: g.Addresses(), ActiveWrite: g.ActiveWrite, Settings: settings(parsed, g), Flavor: g.Flavor, Authority: g.TLSAuthority != ""})
	}
	return specs
}

func settings(parsed *conf.Config, g *conf.HostGroup) fsm.Settings {
	s := g.Switch
	return fsm.Settings{
		EnableSwitch: g.EnableSwitch, NeedVote: s.NeedVote, VoteRatio: s.VoteApproveRatio,
		NeedLoadCheck: s.NeedLoadCheck, SafeLoad: int64(s.SafeLoad * 1000),
		NeedBinlogCheck: s.NeedBinlogCheck, SafeBinlogDelay: s.SafeBinlogDelay, BinlogWait: int64(s.BinlogWaitTime),
		Cooldown: int64(s.Frequency), DrainTimeout: int64(s.DrainTimeout), FenceTimeout: int64(s.FenceTimeout),
		PushWhenFail: parsed.PushWhenFail,
		AutoFailover: s.AutoFailover, Policy: s.Policy, Probes: s.PingCount, Prefer: commaList(s.Prefer), Never: commaList(s.Never),
		AckAfter: int64(s.AutoAckAfter), FailoversPerHour: s.FailoversPerHour, SafeLag: int64(s.SafeLag),
		Failsafe:  s.Failsafe,
		HungAfter: int64(s.HungAfter),
		AutoClone: s.AutoClone, CloneAlone: s.CloneAlone, WriteAlone: s.WriteAlone,
		Observers: g.Observers, CrossZoneAck: s.CrossZoneAck, VerifyEvery: int64(s.VerifyEvery),
		Edition: parsed.Edition, ServiceAddress: parsed.ServiceAddress,
		ServerAccounts: g.ServerAccounts, AccountsKey: parsed.HasServerAccountsKey(),
	}
}

func commaList(list string) []string {
	return slices.DeleteFunc(strings.Split(list, ","), func(s string) bool { return s == "" })
}

// warningsOf returns a configuration's own warnings and its effects on the primaries. An error means that the current
// state rules the configuration out.
func warningsOf(parsed *conf.Config, state *fsm.State, moved move) ([]string, error) {
	var warnings []string
	for _, w := range parsed.Warnings {
		warnings = append(warnings, w.String())
	}
	for i := range parsed.HostGroups {
		g := &parsed.HostGroups[i]
		row := state.Group(g.Name)
		if row == nil || row.Removed {
			continue
		}
		_, more, err := conf.Remap(moved.in(row.Datasources), row.Writable, row.OpenSwitch != "", g.Addresses(), g.GivenActive())
		switch {
		case errors.Is(err, conf.ErrSwitchInProgress):
			return nil, api.Errorf(api.SwitchInProgress, "host group %s: %v", g.Name, err)
		case err != nil:
			return nil, api.Errorf(api.ConfigCheck, "host group %s: %v", g.Name, err)
		}
		for _, w := range more {
			warnings = append(warnings, "host group "+g.Name+": "+w)
		}
	}
	return warnings, nil
}
