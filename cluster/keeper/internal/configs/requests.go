package configs

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Fetch returns the live configuration of the caller's cluster, with the version in the metadata.
func (pub *Publisher) Fetch(ctx context.Context, c *rpc.Request[api.ConfigFetchRequest]) (rpc.Text, error) {
	state, err := feature.Read(ctx, pub.Env, c)
	if err != nil {
		return "", err
	}
	cluster := c.Body.ClusterName
	if cluster == "" {
		cluster = c.Caller.Hello.Cluster
	}
	if err := scope.Cluster(state, c.Caller, cluster); err != nil {
		return "", err
	}
	live := state.LiveConfig(cluster)
	if live == nil {
		return "", api.Errorf(api.KeyMissing, "no configuration was published for cluster %q: use `zeroctl config push`", cluster)
	}
	if err := pub.mayHave(scope.IsLocal(c.Caller), live); err != nil {
		return "", err
	}
	c.AnswerMeta = c.AnswerMeta.With(api.MetaConfigID, live.ConfigID)
	if c.Caller.Hello.Role == api.RoleProxy {
		return rpc.Text(conf.ForProxies(live.Content)), nil
	}
	return rpc.Text(live.Content), nil
}

// push validates and publishes a configuration, then waits for the proxies. If a proxy refuses and push_when_fail is
// off, the previous content is published as a new version.
func (pub *Publisher) push(ctx context.Context, c *rpc.Request[api.ConfigPushRequest]) (api.ConfigPushAnswer, error) {
	if err := pub.Env.Leads(); err != nil {
		return api.ConfigPushAnswer{}, err
	}
	parsed, err := conf.Parse([]byte(c.Body.Content), conf.Options{Dev: pub.Dev})
	if err != nil {
		return api.ConfigPushAnswer{}, &api.Error{Code: api.ConfigCheck, Msg: err.Error()}
	}
	id, warnings, err := pub.publish(ctx, c.Raw, func(*fsm.State) (draft, error) {
		return draft{
			parsed: parsed, content: []byte(c.Body.Content), author: c.Caller.ID, comment: c.Body.Comment,
			edit: c.Body.Edit, expect: c.Body.Expect, allow: c.Body.Allow, confirm: c.Body.ConfirmRetention, move: move{c.Body.MovedFrom, c.Body.MovedTo},
		}, nil
	})
	if err != nil {
		return api.ConfigPushAnswer{}, err
	}
	warnings = append(warnings, removalsOf(pub.Env.Store.State(), parsed.Name, id)...)
	warnings = append(warnings, retentionWarnings(pub.Env.Store.State(), parsed.Name, id)...)
	undo := !parsed.PushWhenFail && c.Body.MovedTo == "" // the former version would remove a moved server
	answer, err := pub.carryOn(ctx, func(ctx context.Context, term uint64) api.ConfigPushAnswer {
		return pub.deliverOrUndo(ctx, term, parsed.Name, id, c.Caller.ID, c.Body.WaitMS, undo)
	})
	answer.Warnings = warnings
	return answer, published(id, err)
}

// rollback publishes the content of an older version as a new one. It
// never moves a writable datasource.
func (pub *Publisher) rollback(ctx context.Context, c *rpc.Request[api.ConfigRollbackRequest]) (api.ConfigPushAnswer, error) {
	if err := pub.Env.Leads(); err != nil {
		return api.ConfigPushAnswer{}, err
	}
	cluster := c.Body.Cluster
	var kept []string
	id, warnings, err := pub.publish(ctx, c.Raw, func(state *fsm.State) (draft, error) {
		var err error
		if cluster, err = onlyCluster(state, c.Body.Cluster); err != nil {
			return draft{}, err
		}
		target := configOf(state, cluster, c.Body.ConfigID)
		if live := state.LiveConfig(cluster); c.Body.ConfigID == "" && live != nil {
			target = before(state, cluster, live.ConfigID)
		}
		if target == nil {
			return draft{}, api.Errorf(api.KeyMissing, "cluster %s has no version %q to return to: `zeroctl config list` shows them", cluster, c.Body.ConfigID)
		}
		var content []byte
		if content, kept, err = pub.contentFor(state, target); err != nil {
			return draft{}, err
		}
		e, err := pub.draftOf(target, content, c.Caller.ID, c.Body.Comment)
		e.expect, e.allow, e.confirm = c.Body.Expect, c.Body.Allow, c.Body.ConfirmRetention
		return e, err
	})
	if err != nil {
		return api.ConfigPushAnswer{}, err
	}
	warnings = slices.Concat(warnings, kept, removalsOf(pub.Env.Store.State(), cluster, id))
	warnings = append(warnings, retentionWarnings(pub.Env.Store.State(), cluster, id)...)
	answer, err := pub.carryOn(ctx, func(ctx context.Context, term uint64) api.ConfigPushAnswer {
		return pub.deliverOrUndo(ctx, term, cluster, id, c.Caller.ID, c.Body.WaitMS, false)
	})
	answer.Warnings = warnings
	return answer, published(id, err)
}

// published wraps an error to say that the version went live in spite of it.
func published(id string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("version %s is published, but the answers of the proxies are unknown: %w", id, err)
}

// before returns the version before id, or nil.
func before(state *fsm.State, cluster, id string) *fsm.Config {
	versions := state.Configs(cluster)
	i := slices.IndexFunc(versions, func(v *fsm.Config) bool { return v.ConfigID == id })
	if i < 1 {
		return nil
	}
	return versions[i-1]
}

func configOf(state *fsm.State, cluster, id string) *fsm.Config {
	for _, v := range state.Configs(cluster) {
		if v.ConfigID == id {
			return v
		}
	}
	return nil
}

// onlyCluster returns name, or the only cluster when name is empty.
func onlyCluster(state *fsm.State, name string) (string, error) {
	if name != "" {
		return name, nil
	}
	var names []string
	for _, v := range state.Configs("") {
		if !slices.Contains(names, v.Cluster) {
			names = append(names, v.Cluster)
		}
	}
	switch len(names) {
	case 0:
		return "", api.Errorf(api.KeyMissing, "no configuration was published yet: use `zeroctl config push`")
	case 1:
		return names[0], nil
	}
	return "", api.Errorf(api.BadRequest, "there are the clusters %v: name one", names)
}

func (pub *Publisher) list(ctx context.Context, c *rpc.Request[api.ConfigListRequest]) (api.ConfigListAnswer, error) {
	state, err := feature.Read(ctx, pub.Env, c)
	if err != nil {
		return api.ConfigListAnswer{}, err
	}
	infos := []api.ConfigInfo{}
	for _, v := range slices.Backward(state.Configs(c.Body.Cluster)) {
		infos = append(infos, configInfo(state, v))
	}
	infos, next, err := feature.Page(infos, c.Body.Page, func(i api.ConfigInfo) string { return i.Cluster + "/" + i.ConfigID })
	return api.ConfigListAnswer{Configs: infos, Next: next}, err
}

func (pub *Publisher) show(ctx context.Context, c *rpc.Request[api.ConfigShowRequest]) (api.ConfigShowAnswer, error) {
	state, err := feature.Read(ctx, pub.Env, c)
	if err != nil {
		return api.ConfigShowAnswer{}, err
	}
	cluster, err := onlyCluster(state, c.Body.Cluster)
	if err != nil {
		return api.ConfigShowAnswer{}, err
	}
	if err := scope.Cluster(state, c.Caller, cluster); err != nil {
		return api.ConfigShowAnswer{}, err
	}
	v := state.LiveConfig(cluster)
	if c.Body.ConfigID != "" {
		v = configOf(state, cluster, c.Body.ConfigID)
	}
	if v == nil {
		return api.ConfigShowAnswer{}, api.Errorf(api.KeyMissing, "cluster %s has no version %q: `zeroctl config list` shows them", cluster, c.Body.ConfigID)
	}
	if pub.Dev && c.Caller.Role != api.RoleOperator {
		if _, err := conf.Parse(v.Content, conf.Options{}); err != nil {
			return api.ConfigShowAnswer{}, api.Errorf(api.Forbidden, "version %s of cluster %s has a literal password, which only an operator may read", v.ConfigID, cluster)
		}
	}
	content := v.Content
	if c.Body.ForRollback {
		if content, _, err = pub.contentFor(state, v); err != nil {
			return api.ConfigShowAnswer{}, err
		}
	}
	return api.ConfigShowAnswer{
		ConfigInfo: configInfo(state, v), Content: string(content), Proxies: acks(state, cluster, v.ConfigID), UnconfirmedRetention: v.UnconfirmedRetention,
	}, nil
}

func configInfo(state *fsm.State, v *fsm.Config) api.ConfigInfo {
	live := state.LiveConfig(v.Cluster)
	return api.ConfigInfo{
		Cluster: v.Cluster, ConfigID: v.ConfigID, Live: live != nil && live.ConfigID == v.ConfigID, Time: display.Time(v.Time),
		Author: v.Author, Comment: v.Comment, Digest: v.Digest, Of: v.Of, Size: len(v.Content),
	}
}

// acks reports which proxies run a version. Only the live version shows refusals.
func acks(state *fsm.State, cluster, id string) []api.ProxyAck {
	list := []api.ProxyAck{}
	live := state.LiveConfig(cluster)
	for _, p := range state.Proxies(cluster) {
		if p.Status == fsm.StatusUnreg {
			continue
		}
		ack := api.ProxyAck{ID: p.ID, Applied: p.ConfVersion == id}
		if live != nil && live.ConfigID == id && !ack.Applied {
			ack.Error = p.ConfError
		}
		list = append(list, ack)
	}
	return list
}

// carryOn runs f within the term, even if the request ends. It returns OutcomeUnknown when the request or the term ends before f.
func (pub *Publisher) carryOn(ctx context.Context, f func(ctx context.Context, term uint64) api.ConfigPushAnswer) (api.ConfigPushAnswer, error) {
	answer := make(chan api.ConfigPushAnswer, 1)
	var none api.ConfigPushAnswer
	if !pub.Background(func(ctx context.Context, term uint64) {
		if t := f(ctx, term); ctx.Err() == nil {
			answer <- t
		}
		close(answer)
	}) {
		return none, api.Errorf(api.OutcomeUnknown, "this keeper does not lead any more, or has too much to do")
	}
	select {
	case t, ok := <-answer:
		if !ok {
			return none, api.Errorf(api.OutcomeUnknown, "this keeper does not lead any more")
		}
		return t, nil
	case <-ctx.Done():
		return none, api.Errorf(api.OutcomeUnknown, "the request's time is over: %v", ctx.Err())
	}
}

// PublishOwn publishes the keepers' own edit of the live version expect, as push does an operator's.
func (pub *Publisher) PublishOwn(ctx context.Context, content, expect, comment string) error {
	const author = "the keepers"
	parsed, err := conf.Parse([]byte(content), conf.Options{Dev: pub.Dev})
	if err != nil {
		return err
	}
	id, _, err := pub.publish(ctx, &wire.Request{}, func(*fsm.State) (draft, error) {
		return draft{parsed: parsed, content: []byte(content), author: author, comment: comment, edit: true, expect: expect}, nil
	})
	if err != nil {
		return err
	}
	_, err = pub.carryOn(ctx, func(ctx context.Context, term uint64) api.ConfigPushAnswer {
		return pub.deliverOrUndo(ctx, term, parsed.Name, id, author, 0, !parsed.PushWhenFail)
	})
	return err
}
