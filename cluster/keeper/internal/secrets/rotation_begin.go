package secrets

import (
	"context"
	"errors"
	"math"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/rpc"
)

// rotationLevel is the feature level of the first keepers that go on with a rotation.
const rotationLevel = 20

const byHand = "change the passwords as docs/by-hand/operate.md#zeros-own-passwords says for an installation by hand"

func (s *Store) rotate(ctx context.Context, c *rpc.Request[struct{}]) (api.PasswordRotation, error) {
	state, err := s.env.Store.Linearizable(ctx)
	if err != nil {
		return api.PasswordRotation{}, err
	}
	r, err := s.rotation(state)
	if err == nil && !r.open() {
		err = s.begin(ctx, state, r)
	}
	if err != nil {
		return api.PasswordRotation{}, err
	}
	return s.showRotation(ctx, c)
}

func (s *Store) showRotation(ctx context.Context, _ *rpc.Request[struct{}]) (api.PasswordRotation, error) {
	state, err := s.env.Store.Linearizable(ctx)
	if err != nil {
		return api.PasswordRotation{}, err
	}
	r, err := s.rotation(state)
	answer := api.PasswordRotation{Generation: r.Generation, Step: r.Step}
	if w := s.waiting.Load(); w != nil && w.rotation == r {
		answer.Waits = w.reasons
	}
	return answer, err
}

// newestInUse returns the highest generation that an agent reports.
func (s *Store) newestInUse(state *fsm.State) (newest int64) {
	_, groups := scope(state)
	for _, g := range groups {
		for _, address := range g.Datasources {
			beat, _ := s.env.Agents.Beat(address)
			if beat.Passwords.Generation < math.MaxInt64/2 { // a false report must leave room for successors
				newest = max(newest, beat.Passwords.Generation)
			}
		}
	}
	return newest
}

// begin records a rotation that every host can take. The clock keeps restored keepers from using a generation twice.
func (s *Store) begin(ctx context.Context, state *fsm.State, last rotation) error {
	if err := s.checkFleet(state); err != nil {
		return err
	}
	if err := s.checkHosts(ctx, state); err != nil {
		return err
	}
	newest := max(s.newestInUse(state), last.Generation)
	r := rotation{Generation: max(newest+1, s.env.Now().Unix()), Step: api.PasswordsAccept}
	if newest == last.Generation {
		r.Previous = newest
	}
	return s.replaceJSON(ctx, state, rotationSecret, r)
}

func (s *Store) checkFleet(state *fsm.State) error {
	cluster, groups := scope(state)
	if len(groups) == 0 {
		return api.Errorf(api.Conflict, "the keepers do not carry this fleet's passwords: %s", byHand)
	}
	if s.env.Trust.Mode() != api.TrustClosed { // a link may be plain
		return api.Errorf(api.Forbidden, "the keepers send passwords only in a closed fleet: run `zeroctl trust close`")
	}
	for _, m := range s.env.Members() {
		if m.FeatureLevel < rotationLevel {
			return api.Errorf(api.UpgradeFirst, "keeper %s is too old to change passwords: upgrade it first", m.Name)
		}
	}
	live, err := conf.Parse(state.LiveConfig(cluster).Content, conf.Options{Dev: true})
	if err != nil {
		return err
	}
	for _, g := range live.HostGroups {
		if !strings.HasSuffix(string(g.Password), "/fleet-secrets/"+api.ProbeSecret+"}") {
			return api.Errorf(api.Conflict, "host group %s has its probe password in %s, which the keepers do not carry: %s", g.Name, g.Password, byHand)
		}
	}
	return nil
}

func (s *Store) checkHosts(ctx context.Context, state *fsm.State) error {
	for _, host := range s.hosts(state, rotation{Step: api.PasswordsCheck}) {
		err := host.obstacle
		if err == nil {
			err = host.order(ctx)
		}
		if err == nil {
			continue
		}
		code := api.Conflict
		if errors.Is(err, errTooOld) {
			code = api.UpgradeFirst
		}
		return api.Errorf(code, "no password was changed, because of %s: %v", host.name, err)
	}
	return nil
}
