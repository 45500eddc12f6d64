package secrets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

const orderTimeout, optionalTimeout = 12 * time.Second, time.Second

var errTooOld = errors.New("its release of zero is too old to change passwords: upgrade it")

// Proxies is the part of [fleet.Connections] that reaches proxies.
type Proxies interface {
	HasProxy(p *fsm.Proxy) bool
	OrderProxy(ctx context.Context, p *fsm.Proxy, name string, meta wire.Meta, body, answer any) error
}

// host is an agent or a proxy, with its part of a step.
type host struct {
	name     string
	queue    string // the hosts of one queue take the step one after the other
	life     string // changes when the host may have lost what it did, as by a clone or a restore
	obstacle error  // why it gets no order now
	down     bool   // its server does not answer, perhaps only because it refuses the agent
	optional bool   // a local proxy, whose failure holds no step back (R46)
	send     func(context.Context) error
}

func (h host) order(ctx context.Context) error {
	timeout := orderTimeout
	if h.optional {
		timeout = optionalTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := h.send(ctx)
	if errors.Is(err, api.ErrUnknownRequest) {
		return errTooOld
	}
	return err
}

func lifeOf(beat api.AgentHeartbeatRequest) string {
	return fmt.Sprint(beat.Incarnation, " ", beat.Started, " ", beat.MySQL.Status)
}

// hosts lists who takes part in a step. A proxy that is away does not, because it gets the password when it returns.
func (s *Store) hosts(state *fsm.State, r rotation) (hosts []host) {
	cluster, groups := scope(state)
	for _, g := range groups {
		for _, address := range g.Datasources {
			hosts = append(hosts, s.agent(state, r, g, address))
		}
	}
	unconfirmed := r.Step == api.PasswordsDone && s.newestInUse(state) != r.Generation // the keepers may have been restored
	if cluster == "" || unconfirmed {
		return hosts
	}
	for _, p := range state.AllProxies(cluster) {
		if p.IsLocal() && (p.Status == fsm.StatusLost || r.Step == api.PasswordsCheck) {
			continue
		}
		if p.Status == fsm.StatusUp || s.proxies.HasProxy(p) {
			name := "proxy " + p.ID
			hosts = append(hosts, host{
				name: name, queue: name, life: p.Incarnation, optional: p.IsLocal(),
				send: func(ctx context.Context) error { return s.orderProxy(ctx, state, r, p) },
			})
		}
	}
	return hosts
}

func (s *Store) agent(state *fsm.State, r rotation, g *fsm.HostGroup, address string) host {
	beat, fresh := s.env.Agents.Beat(address)
	h := host{name: address, queue: address, life: lifeOf(beat), down: beat.MySQL.Status != 1}
	if row := state.Agent(address); row != nil {
		h.name = row.ID + " (" + address + ")"
	}
	if r.Step == api.PasswordsReconnect { // the other replicas acknowledge meanwhile
		h.queue = g.Name
	}
	switch {
	case !fresh:
		h.obstacle = errors.New("its agent is silent: start the host, or remove the server with `zeroctl server remove`")
	case beat.Passwords.Source == "":
		h.obstacle = errTooOld
	case !beat.Passwords.Source.Managed():
		h.obstacle = errors.New("its password files are kept by hand: " + byHand)
	case beat.Dead, h.down && beat.Passwords.Source == api.PasswordsBySupervisor: // the supervisor may be restoring the accounts
		h.obstacle = errors.New("its server does not answer: see `zeroctl status`")
	case r.open() || g.OpenSwitch != "":
		if code, why := api.CodeOf(stops.Describe(s.env.Agents, state, g).Obstacle(stops.Passwords, address)); code != api.OK {
			h.obstacle = errors.New(why)
		}
	}
	h.send = func(ctx context.Context) error {
		// A new server must be able to replicate while the step waits for another.
		if r.Step == api.PasswordsAccept && beat.Passwords.Generation < r.Previous {
			err := s.orderAgent(ctx, state, rotation{Generation: r.Previous, Step: api.PasswordsUse}, g, address)
			if code, _ := api.CodeOf(err); err != nil && code != api.KeyMissing {
				return err
			}
		}
		return s.orderAgent(ctx, state, r, g, address)
	}
	return h
}

func (s *Store) orderAgent(ctx context.Context, state *fsm.State, r rotation, g *fsm.HostGroup, address string) error {
	order := api.PasswordOrder{Generation: r.Generation, Step: r.Step}
	if r.Step == api.PasswordsDone {
		order.Step = api.PasswordsDiscard
	}
	if r.Step != api.PasswordsCheck {
		var err1, err2, err3 error
		order.Agent, err1 = s.password(state, r, g.Name+api.AgentSecretSuffix)
		order.Replication, err2 = s.password(state, r, g.Name+api.ReplicationSecretSuffix)
		order.Probe, err3 = s.password(state, r, api.ProbeSecret)
		if err := cmp.Or(err1, err2, err3); err != nil {
			return err
		}
	}
	return s.orderAsAdmin(ctx, g, address, api.SetPasswords, order, nil)
}

func (s *Store) orderProxy(ctx context.Context, state *fsm.State, r rotation, p *fsm.Proxy) (err error) {
	if r.Step == api.PasswordsAccept { // for a proxy that has missed the rotation before
		r = rotation{Generation: r.Previous}
	}
	secret := api.Secret{Name: api.ProbeSecret}
	if r.Generation > 0 {
		secret.Value, err = s.password(state, r, api.ProbeSecret)
	}
	if err != nil {
		return err
	}
	return s.proxies.OrderProxy(ctx, p, api.SetProbePassword, nil, secret, nil)
}
