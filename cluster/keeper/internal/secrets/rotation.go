package secrets

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// rotationSecret names the record of the newest rotation.
	rotationSecret = "rotation"
	// nextPrefix begins the names of an open rotation's new passwords.
	nextPrefix = rotationSecret + ".next."
)

var steps = []api.PasswordStep{api.PasswordsAccept, api.PasswordsUse, api.PasswordsReconnect, api.PasswordsDiscard, api.PasswordsDone}

// rotation is that record. It is zero before the first rotation.
type rotation struct {
	Generation int64            `json:"generation"`
	Step       api.PasswordStep `json:"step"`
	Previous   int64            `json:"previous,omitempty"` // the generation in use at the beginning; 0: none, or the keepers lack its passwords
}

func (r rotation) open() bool { return r.Generation > 0 && r.Step != api.PasswordsDone }

// next names the new value of a secret.
func (r rotation) next(name string) string { return fmt.Sprint(nextPrefix, r.Generation, ".", name) }

// readJSON leaves v alone if the secret is absent.
func (s *Store) readJSON(state *fsm.State, name string, v any) error {
	if fsm.SecretNamed(state, name) == nil {
		return nil
	}
	secret, err := s.Read(state, name)
	if err != nil {
		return err
	}
	if json.Unmarshal([]byte(secret.Value), v) != nil { // the error would quote the secret
		return api.Errorf(api.Conflict, "the secret %s is not what the keepers stored: run `zeroctl secret delete %[1]s`", name)
	}
	return nil
}

// replace creates or changes a secret, unless that has changed since state.
func (s *Store) replace(ctx context.Context, state *fsm.State, name, value string) error {
	return s.put(ctx, *cmp.Or(fsm.SecretNamed(state, name), &fsm.Secret{Name: name}), value)
}

func (s *Store) replaceJSON(ctx context.Context, state *fsm.State, name string, v any) error {
	value, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return s.replace(ctx, state, name, string(value))
}

func (s *Store) rotation(state *fsm.State) (r rotation, _ error) {
	err := s.readJSON(state, rotationSecret, &r)
	return r, err
}

// scope returns the cluster and the host groups that share the carried probe password, and therefore rotate together.
func scope(state *fsm.State) (cluster string, groups []*fsm.HostGroup) {
	probe := fsm.SecretNamed(state, api.ProbeSecret)
	if probe == nil || probe.Cluster == "" {
		return "", nil
	}
	return probe.Cluster, slices.DeleteFunc(state.Groups(), func(g *fsm.HostGroup) bool { return g.Removed || g.Cluster != probe.Cluster })
}

// rotated names the secrets that a rotation changes.
func rotated(state *fsm.State) []string {
	names := []string{api.ProbeSecret}
	_, groups := scope(state)
	for _, g := range groups {
		names = append(names, g.Name+api.AgentSecretSuffix, g.Name+api.ReplicationSecretSuffix)
	}
	return names
}

// prepare stores what a step needs. The new passwords take the usual names once every server accepts them, so whatever a
// joining host or a new proxy reads there works.
func (s *Store) prepare(ctx context.Context, state *fsm.State, r rotation) error {
	for _, name := range rotated(state) {
		var err error
		switch drawn := fsm.SecretNamed(state, r.next(name)) != nil; {
		case r.Step == api.PasswordsAccept && !drawn:
			err = s.replace(ctx, state, r.next(name), accounts.NewPassword())
		case r.Step != api.PasswordsAccept && drawn:
			err = s.promote(ctx, state, r, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) promote(ctx context.Context, state *fsm.State, r rotation, name string) error {
	next, err := s.Read(state, r.next(name))
	if err != nil {
		return err
	}
	if now, err := s.Read(state, name); err == nil && now.Value == next.Value {
		return nil
	}
	return s.replace(ctx, state, name, next.Value)
}

// password returns a secret's value in the rotation's generation.
func (s *Store) password(state *fsm.State, r rotation, name string) (string, error) {
	if r.Step == api.PasswordsAccept || fsm.SecretNamed(state, r.next(name)) != nil {
		name = r.next(name)
	}
	secret, err := s.Read(state, name)
	return secret.Value, err
}

// advance ends a step that all hosts have taken.
func (s *Store) advance(ctx context.Context, state *fsm.State, r rotation) error {
	r.Step = steps[slices.Index(steps, r.Step)+1]
	for _, row := range fsm.Secrets(state) {
		if !r.open() && strings.HasPrefix(row.Name, nextPrefix) {
			if err := propose.Report(ctx, s.env, &fsm.DeleteSecret{Name: row.Name}); err != nil {
				return err
			}
		}
	}
	s.env.Log.Info("the rotation of zero's passwords goes on", "step", r.Step)
	return s.replaceJSON(ctx, state, rotationSecret, r)
}
