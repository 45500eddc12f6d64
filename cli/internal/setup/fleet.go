package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// requestTimeout bounds one request, with an election or a push's wait for the proxies.
	requestTimeout = 30 * time.Second
	// settleTime is how long a complete fleet may take to lose the findings of a new host.
	settleTime = 20 * time.Second
	// fullQuorum is the number of keepers that survives the loss of one.
	fullQuorum = 3
	// roleReplica is what an agent reports of a server that has a source.
	roleReplica = "replica"
	// newsTime is how long the status may lag behind a switch or a power cut.
	newsTime = 3 * time.Second
)

// Keepers sends requests to the leader. Write applies a change once, in spite of retries.
type Keepers interface {
	Read(ctx context.Context, name string, in, out any) error
	Write(ctx context.Context, name string, in, out any) error
	Close() error
}

// fleet is the keepers as an operator sees them. It connects with the first request, because a step makes the identity.
type fleet struct {
	open   func() (Keepers, error)
	client Keepers
}

func (f *fleet) close() {
	if f.client != nil {
		_ = f.client.Close() // every request has its answer
	}
}

func (f *fleet) send(ctx context.Context, how func(Keepers, context.Context, string, any, any) error, name string, in, out any) error {
	if f.client == nil {
		client, err := f.open()
		if err != nil {
			return err
		}
		f.client = client
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return how(f.client, ctx, name, in, out)
}

func (f *fleet) read(ctx context.Context, name string, in, out any) error {
	return f.send(ctx, Keepers.Read, name, in, out)
}

// write repeats a change that the keepers refuse only for the moment, as while a keeper joins or a switch runs.
func (f *fleet) write(ctx context.Context, name string, in, out any) error {
	return await(ctx, patience, func() error {
		return finalUnless(f.send(ctx, Keepers.Write, name, in, out), api.Busy, api.NotReady, api.UpgradeFirst, api.SwitchInProgress)
	})
}

func hasCode(err error, codes ...api.Code) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && slices.Contains(codes, e.Code)
}

func finalUnless(err error, passing ...api.Code) error {
	if err == nil || hasCode(err, passing...) {
		return err
	}
	return final{err}
}

// find returns the first match, or the zero value.
func find[T any](list []T, match func(T) bool) (found T) {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i]
	}
	return found
}

// view is the fleet's status. Its look-ups return the zero value for what does not exist.
type view struct{ api.ClusterViewAnswer }

func (f *fleet) view(ctx context.Context) (v view, err error) {
	err = f.read(ctx, api.ClusterView, struct{}{}, &v.ClusterViewAnswer)
	return v, err
}

func (v view) keeper(name string) api.Member {
	return find(v.Members, func(m api.Member) bool { return m.Name == name })
}

func (v view) proxy(name string) api.Proxy {
	return find(slices.Concat(v.Proxies, v.LocalProxies), func(p api.Proxy) bool { return p.ID == name })
}

func (v view) agent(address string) api.Agent {
	return find(v.Agents, func(a api.Agent) bool { return a.Address == address })
}

func (v view) group(name string) api.Group {
	return find(v.Groups, func(g api.Group) bool { return g.Name == name })
}

func (v view) groupOf(address string) api.Group {
	return find(v.Groups, func(g api.Group) bool { return serverOf(g, address).Address != "" })
}

func serverOf(g api.Group, address string) api.GroupMember {
	return find(g.Datasources, func(m api.GroupMember) bool { return m.Address == address })
}

// awaitsArming reports whether the group's primary has never had an agent.
func awaitsArming(g api.Group) bool { return serverOf(g, g.Primary).Agent == "none" }

// until waits for a status of which check has nothing to say.
func (f *fleet) until(ctx context.Context, limit time.Duration, check func(view) error) error {
	return await(ctx, limit, func() error {
		v, err := f.view(ctx)
		if err != nil {
			return err
		}
		return check(v)
	})
}

// current returns the status. If check refuses it, the heartbeats first get the time to bring news.
func (f *fleet) current(ctx context.Context, check func(view) error) (view, error) {
	for end := time.Now().Add(newsTime); ; {
		v, err := f.view(ctx)
		if err != nil || check(v) == nil || time.Now().After(end) || !wait.Sleep(ctx, pollPause) {
			return v, err
		}
	}
}

var errUnsettled = errors.New("the fleet has findings")

// awaitHealth gives a complete fleet the time to become healthy, and returns the findings that stay.
func (f *fleet) awaitHealth(ctx context.Context) (left []api.Finding, _ error) {
	err := f.until(ctx, settleTime, func(v view) error {
		left = nil
		incomplete := func(g api.Group) bool { return awaitsArming(g) || g.Frozen != "" || len(g.Datasources) == 1 }
		if len(v.Members) < fullQuorum || len(v.Proxies) == 0 || len(v.Groups) == 0 || slices.ContainsFunc(v.Groups, incomplete) {
			return nil
		}
		expected := func(f api.Finding) bool {
			return f.Severity == api.SeverityNote || f.Kind == string(finding.SiteSuspended)
		}
		if left = slices.DeleteFunc(finding.Unannounced(v.Findings), expected); len(left) > 0 {
			return errUnsettled
		}
		return nil
	})
	if errors.Is(err, errUnsettled) {
		return left, nil
	}
	return nil, err
}

// edit changes the live configuration, and starts again if another host has changed it meanwhile. A cluster without one begins with first.
func (f *fleet) edit(ctx context.Context, cluster, first, comment string, edits ...confedit.Edit) error {
	return f.pushEdits(ctx, cluster, first, api.ConfigPushRequest{Comment: comment}, edits...)
}

// pushEdits is edit with further fields of the request.
func (f *fleet) pushEdits(ctx context.Context, cluster, first string, push api.ConfigPushRequest, edits ...confedit.Edit) error {
	return await(ctx, patience, func() error {
		var live api.ConfigShowAnswer
		err := f.read(ctx, api.ConfigShow, api.ConfigShowRequest{Cluster: cluster}, &live)
		if err != nil && (first == "" || !hasCode(err, api.KeyMissing)) {
			return final{err}
		}
		text := cmp.Or(live.Content, first)
		for _, edit := range edits {
			if text, err = edit(text); err != nil {
				return final{err}
			}
		}
		if text == live.Content {
			return nil
		}
		var pushed api.ConfigPushAnswer
		push.Content, push.Expect, push.Edit = text, live.ConfigID, live.ConfigID != ""
		err = f.write(ctx, api.ConfigPush, push, &pushed)
		if err == nil && pushed.RolledBack != "" {
			refusal := find(pushed.Proxies, func(p api.ProxyAck) bool { return p.Error != "" })
			err = fmt.Errorf("proxy %s refused the configuration, which was rolled back: %s", refusal.ID, refusal.Error)
		}
		return finalUnless(err, api.StaleGeneration)
	})
}

// automation turns a group's automatic failovers and rebuilds on or off.
func automation(group string, on bool) []confedit.Edit {
	return []confedit.Edit{confedit.SetGroupSwitch(group, "auto_failover", fmt.Sprint(on)), confedit.SetGroupSwitch(group, "auto_clone", fmt.Sprint(on))}
}

// groupSecrets are what every database host of a group needs.
type groupSecrets struct {
	dbserver.Passwords
	ca dbserver.Authority
}

// The names of a group's secrets are its own name and these.
const agentSecret, replicationSecret, tlsSecret = api.AgentSecretSuffix, api.ReplicationSecretSuffix, api.TLSSecretSuffix

// IsGroupSecret reports whether a server needs the secret to join that host group.
func IsGroupSecret(group, secret string) bool {
	return slices.Contains([]string{group + agentSecret, group + replicationSecret, group + tlsSecret}, secret)
}

// secretsOf fetches a group's secrets. With create, the keepers first store those that they lack.
func (f *fleet) secretsOf(ctx context.Context, cluster, group string, create bool) (s groupSecrets, err error) {
	var ca string
	if create {
		if ca, err = dbserver.NewAuthority(); err != nil {
			return s, err
		}
	}
	for value, secret := range map[*string]api.Secret{
		&s.Probe: {Name: api.ProbeSecret, Cluster: cluster}, &s.Agent: {Name: group + agentSecret},
		&s.Replication: {Name: group + replicationSecret}, &ca: {Name: group + tlsSecret, Value: ca},
	} {
		var stored api.Secret
		if create {
			err = f.write(ctx, api.SecretCreate, secret, &stored)
		} else {
			err = f.read(ctx, api.SecretGet, api.SecretRequest{Name: secret.Name}, &stored)
		}
		if hasCode(err, api.KeyMissing) {
			return s, fmt.Errorf("%w: if it was deleted, store a copy with `zeroctl secret recover --name %s FILE`; otherwise run `zeroctl leave`, and %s", err, secret.Name, addByHand)
		} else if err != nil {
			return s, err
		}
		*value = stored.Value
	}
	s.ca, err = dbserver.ParseAuthority(ca)
	return s, err
}

const addByHand = "add the host as docs/by-hand/operate.md#add-and-remove-hosts says for an installation by hand"

// visit reads a group's replicas, and then its primary. silent has the errors of the replicas that did not answer.
func visit(ctx context.Context, g api.Group, probePassword string) (primary dbserver.Peer, replicas []dbserver.Peer, silent []error, err error) {
	for _, m := range g.Datasources {
		if m.Address == g.Primary {
			continue
		}
		if p, err := dbserver.Visit(ctx, m.Address, probePassword); err != nil {
			silent = append(silent, err)
		} else {
			replicas = append(replicas, p)
		}
	}
	if primary, err = dbserver.Visit(ctx, g.Primary, probePassword); err != nil {
		err = fmt.Errorf("the primary of %s cannot be read from here: %w: check that it runs, and that no firewall closes its port", g.Name, err)
	}
	return primary, replicas, silent, err
}

// writes is false for a standby and a frozen site.
func writes(g api.Group) bool { return g.Site == nil || g.Site.Writes() }

// fenced reports whether a group's primary is kept from its work. A standby's is read-only anyway, so the keepers must say it.
func (v view) fenced(g api.Group) bool {
	if writes(g) {
		return v.agent(g.Primary).ReadOnly
	}
	return g.OpenSwitch != "" || slices.ContainsFunc(v.Findings, func(f api.Finding) bool {
		return f.Kind == string(finding.PrimaryReadOnly) && f.Subject == g.Primary
	})
}
