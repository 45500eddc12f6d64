package secrets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	resealEvery = time.Second
	// unusedFor is how old an unused secret must be. zeroctl stores a secret before it pushes the configuration that names it.
	unusedFor = time.Hour
)

// keys returns the CAs whose keys this keeper has, by hash.
func (s *Store) keys() map[string]*trust.Authority {
	held, _ := s.env.Trust.Authorities()
	keys := map[string]*trust.Authority{}
	for _, ca := range held {
		keys[ca.Hash()] = ca
	}
	return keys
}

func label(row *fsm.Secret) []byte { return []byte(row.Name + "\x00" + row.Cluster) }

func open(ca *trust.Authority, row *fsm.Secret) (string, error) {
	aead, err := ca.Cipher()
	if err != nil {
		return "", err
	}
	value, err := aead.Open(nil, nil, row.Sealed, label(row))
	if err != nil {
		return "", fmt.Errorf("open the secret %s: %w", row.Name, err)
	}
	return string(value), nil
}

// put seals the value with the CA that signs, and stores it in a new row, or in place of the row's former seal.
func (s *Store) put(ctx context.Context, row fsm.Secret, value string) error {
	ca := s.env.Trust.Authority()
	switch {
	case s.env.Trust.External():
		return api.Errorf(api.BadRequest, "keepers with an own PKI have no key to seal secrets with: keep the password in a file on each host")
	case ca == nil:
		return api.Errorf(api.NotReady, "keeper %s leads and lacks the CA's key, so it can seal no secret: `zeroctl status` says what to do", s.env.Name())
	}
	aead, err := ca.Cipher()
	if err != nil {
		return err
	}
	former := row.Sealed
	row.Authority, row.Sealed = ca.Hash(), aead.Seal(nil, nil, []byte(value), label(&row))
	header := fsm.Header{Time: s.env.Now().UnixNano()} // collect judges the age by this clock
	_, err = feature.Refused(s.env.Store.Propose(ctx, header, &fsm.PutSecret{Secret: row, Reseals: former}))
	return err
}

// reseal moves the secrets of a former CA to the one that signs, and counts them.
func (s *Store) reseal(ctx context.Context, former *trust.Authority) (moved int, err error) {
	hash := former.Hash()
	if now := s.env.Trust.Authority(); now != nil && now.Hash() == hash {
		return 0, nil
	}
	for _, row := range fsm.Secrets(s.env.Store.State()) {
		if row.Authority != hash {
			continue
		}
		value, err := open(former, row)
		if err == nil {
			err = s.put(ctx, *row, value)
		}
		if err != nil {
			return moved, err
		}
		moved++
	}
	return moved, nil
}

func (s *Store) recover(ctx context.Context, c *rpc.Request[api.SecretRecoverRequest]) (api.SecretRecoverAnswer, error) {
	state, err := s.env.Store.Linearizable(ctx)
	if err != nil {
		return api.SecretRecoverAnswer{}, err
	}
	if c.Body.Name != "" {
		err := s.recoverCopy(ctx, state, c.Body)
		return api.SecretRecoverAnswer{Recovered: 1, Left: len(s.unreadable())}, err
	}
	former, err := trust.ParseAuthority([]byte(c.Body.Authority))
	if err != nil {
		return api.SecretRecoverAnswer{}, api.Errorf(api.BadRequest, "the former CA cannot be read: %v", err)
	}
	moved, err := s.reseal(ctx, former)
	return api.SecretRecoverAnswer{Recovered: moved, Left: len(s.unreadable())}, err
}

// recoverCopy believes a copy only of a secret that the leader cannot open.
func (s *Store) recoverCopy(ctx context.Context, state *fsm.State, r api.SecretRecoverRequest) error {
	if r.Value == "" || len(r.Value) > maxValue {
		return api.Errorf(api.BadRequest, "a secret has 1 to %d bytes", maxValue)
	}
	if row := fsm.SecretNamed(state, r.Name); row != nil && s.keys()[row.Authority] == nil {
		return s.put(ctx, *row, r.Value)
	}
	stored, err := s.Read(state, r.Name)
	if err == nil && stored.Value != r.Value {
		err = api.Errorf(api.Conflict, "the secret %s is readable, and has another value: `zeroctl secret rotate` changes the passwords of zero's own accounts, and `zeroctl user password` that of a user", r.Name)
	}
	return err
}

func (s *Store) unreadable() []*fsm.Secret {
	keys := s.keys()
	return slices.DeleteFunc(fsm.Secrets(s.env.Store.State()), func(row *fsm.Secret) bool { return keys[row.Authority] != nil })
}

// Findings reports the secrets that this keeper lacks, cannot open or cannot deliver.
func (s *Store) Findings() []api.Finding { return append(s.passwordFindings(), s.sealFindings()...) }

func (s *Store) sealFindings() []api.Finding {
	rows := s.unreadable()
	if len(rows) == 0 {
		return nil
	}
	return []api.Finding{finding.SecretsUnreadable.About(finding.Cluster,
		"the leader cannot open %d of the secrets, such as %s, because it lacks the key of the CA %.12s: proxies keep their copies, but a new host gets none",
		len(rows), rows[0].Name, rows[0].Authority).With(finding.Zeroctl("secret", "list"))}
}

// Lead implements feature.Feature. It delivers passwords, seals the secrets anew while the CA is replaced, and deletes the unused ones.
func (s *Store) Lead(ctx context.Context, _ uint64) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { s.drive(ctx) })
	loops.Go(func() { s.shareAdmins(ctx) })
	loops.Go(func() { s.shareLoginKeys(ctx) })
	collected := time.Now()
	for wait.Tick(ctx, resealEvery) {
		var failed error
		for _, ca := range s.keys() {
			_, err := s.reseal(ctx, ca)
			failed = errors.Join(failed, err)
		}
		if time.Since(collected) >= time.Minute {
			collected, failed = time.Now(), errors.Join(failed, s.collect(ctx))
		}
		if failed != nil && ctx.Err() == nil {
			s.env.Log.Warn("the upkeep of the secrets failed, and is tried again", "error", failed)
			wait.Sleep(ctx, 5*resealEvery)
		}
	}
}

// collect deletes the secrets that no rollback of a configuration can need.
func (s *Store) collect(ctx context.Context) error {
	state, used := s.env.Store.State(), map[string]map[string]bool{}
	for _, row := range fsm.Secrets(state) {
		if !row.WhileUsed || s.env.Now().Sub(time.Unix(0, row.Created)) < unusedFor {
			continue
		}
		if used[row.Cluster] == nil {
			used[row.Cluster] = filesIn(state.Configs(row.Cluster)...)
		}
		if !used[row.Cluster][row.Name] {
			if err := propose.Report(ctx, s.env, &fsm.DeleteSecret{Name: row.Name}); err != nil {
				return err
			}
		}
	}
	return nil
}
