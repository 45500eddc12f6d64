package backups

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/rpc"
)

// orderTimeout outlasts an agent's own limit for a probe.
const orderTimeout = 15 * time.Second

// proposed returns the host group of a policy that an operator asks about, and the order that its agents would get.
func (p *Policies) proposed(ctx context.Context, policy api.BackupPolicy) (_ *fsm.HostGroup, order api.BackupOrder, _ error) {
	if err := p.env.Leads(); err != nil {
		return nil, order, err
	}
	state, err := p.env.Store.Linearizable(ctx)
	if err != nil {
		return nil, order, err
	}
	g := state.Group(policy.HostGroup)
	if g == nil || g.Removed {
		return nil, order, api.Errorf(api.KeyMissing, "no host group %.64q: `zeroctl group list` shows them", policy.HostGroup)
	}
	policy.Enabled = true
	order, err = p.order(state, policy)
	return g, order, err
}

func (p *Policies) check(ctx context.Context, c *rpc.Request[api.BackupPolicy]) (answer api.BackupCheckAnswer, _ error) {
	g, order, err := p.proposed(ctx, c.Body)
	if err != nil {
		return answer, err
	}
	if err := suspension.Refuse(p.env.Store.State(), "writes to no repository"); err != nil {
		return answer, err
	}
	t := p.trial(order, g.Datasources...)
	t.step(ctx, api.ProbeHost)
	t.share(ctx)
	if before := slices.Clone(t.verdicts); len(t.sound()) > 0 && !slices.ContainsFunc(before, p.blocks) {
		t.step(ctx, api.ProbeOwn)
		if len(t.sound()) > 0 { // one server's proof serves the group
			t.verdicts = before
		}
	}
	if len(g.Datasources) == 1 && strings.HasPrefix(c.Body.Storage, "/") {
		t.verdicts[0].Notes = append(t.verdicts[0].Notes, "no second host can confirm that "+c.Body.Storage+" would outlive this one")
	}
	answer = api.BackupCheckAnswer{ID: order.ID, Servers: t.verdicts}
	if live, _ := p.Of(p.env.Store.State(), g); conf.NeedsConfirmation(order.Policy, live.Retention) {
		order.Policy.Retention = 0
		answer.ID, answer.ConfirmedID = idOf(order.Policy), order.ID
	}
	return answer, nil
}

// blocks reports a problem other than an absent agent, which an operator may pass over.
func (p *Policies) blocks(v api.BackupVerdict) bool {
	return v.Problem != "" && p.absent(v.Address) == ""
}

// absent says why a server's agent can take no policy now, or returns "".
func (p *Policies) absent(address string) string {
	switch beat, fresh := p.env.Agents.Beat(address); {
	case !fresh:
		return "its agent is silent"
	case beat.Archive.Policy == "":
		return "its agent (" + cmp.Or(beat.Version, "an early version") + ") is too old for backup policies: upgrade it"
	}
	return ""
}

// trial tries a policy on some agents. An agent leaves the trial with its first problem.
type trial struct {
	*Policies
	probe    api.BackupProbe
	verdicts []api.BackupVerdict
}

func (p *Policies) trial(order api.BackupOrder, addresses ...string) *trial {
	t := &trial{Policies: p, probe: api.BackupProbe{Order: order, Token: rand.Text()}}
	for _, address := range addresses {
		t.verdicts = append(t.verdicts, api.BackupVerdict{Address: address, Problem: p.absent(address)})
	}
	return t
}

func (t *trial) sound() (addresses []string) {
	for _, v := range t.verdicts {
		if v.Problem == "" {
			addresses = append(addresses, v.Address)
		}
	}
	return addresses
}

// share has each agent write an object, read those of the others, and delete its own.
func (t *trial) share(ctx context.Context) {
	tried := t.sound()
	t.step(ctx, api.ProbeWrite)
	t.probe.Writers = t.sound()
	t.step(ctx, api.ProbeRead)
	t.ask(ctx, api.ProbeDelete, tried)
}

func (t *trial) step(ctx context.Context, step string) { t.ask(ctx, step, t.sound()) }

func (t *trial) ask(ctx context.Context, step string, addresses []string) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	var calls sync.WaitGroup
	defer calls.Wait()
	t.probe.Step = step
	for i := range t.verdicts {
		if v := &t.verdicts[i]; slices.Contains(addresses, v.Address) {
			calls.Go(func() {
				var said api.BackupVerdict
				if err := t.env.Agents.Order(ctx, v.Address, api.ProbeBackupStorage, t.probe, &said); err != nil {
					said.Problem = "its agent does not answer: " + err.Error()
				}
				v.Problem, v.Notes = cmp.Or(v.Problem, said.Problem), append(v.Notes, said.Notes...)
			})
		}
	}
}
