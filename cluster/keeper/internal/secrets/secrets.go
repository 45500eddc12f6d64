package secrets

import (
	"cmp"
	"context"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	callers "github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const maxValue = 8 << 10

// validName also keeps a secret's file within a proxy's directory.
var validName = regexp.MustCompile(`^[\w-][\w.-]{0,199}$`)

// Store answers the requests about secrets and accounts.
type Store struct {
	env     *feature.Env
	proxies Proxies
	waiting atomic.Pointer[waiting] // nil unless this keeper leads
}

// New returns the feature.
func New(env *feature.Env, proxies Proxies) *Store { return &Store{env: env, proxies: proxies} }

// Handlers implements feature.Feature.
func (s *Store) Handlers() wire.Handlers {
	return wire.Handlers{
		api.SecretCreate:   rpc.Handle(s.create, []string{"name"}),
		api.SecretGet:      rpc.Handle(s.get, []string{"name"}),
		api.SecretDelete:   rpc.Handle(s.delete, []string{"name"}),
		api.SecretList:     rpc.Handle(s.list, nil),
		api.SecretRecover:  rpc.Handle(s.recover, nil),
		api.SecretRotate:   rpc.Handle(s.rotate, nil),
		api.SecretRotation: rpc.Handle(s.showRotation, nil),
		api.AccountShow:    rpc.Handle(s.account, []string{"hostGroup", "user"}),
		api.AccountChange:  rpc.Handle(s.account, []string{"hostGroup", "user", "action"}),
	}
}

func (s *Store) create(ctx context.Context, c *rpc.Request[api.Secret]) (api.Secret, error) {
	req := c.Body
	switch {
	case !validName.MatchString(req.Name):
		return api.Secret{}, api.Errorf(api.BadRequest, "a secret's name has 1 to 200 of A-Z a-z 0-9 . _ -, and no dot first")
	case len(req.Value) > maxValue:
		return api.Secret{}, api.Errorf(api.TooLarge, "the secret %s has more than %d bytes", req.Name, maxValue)
	case req.WhileUsed && req.Cluster == "":
		return api.Secret{}, api.Errorf(api.BadRequest, "the secret %s is kept while a configuration uses it, and names no cluster", req.Name)
	}
	state, err := s.env.Store.Linearizable(ctx)
	if err != nil {
		return api.Secret{}, err
	}
	if fsm.SecretNamed(state, req.Name) == nil {
		row := fsm.Secret{Name: req.Name, Cluster: req.Cluster, WhileUsed: req.WhileUsed}
		if err := s.put(ctx, row, cmp.Or(req.Value, accounts.NewPassword())); err != nil {
			return api.Secret{}, err
		}
	}
	return s.Read(s.env.Store.State(), req.Name)
}

func (s *Store) get(ctx context.Context, c *rpc.Request[api.SecretRequest]) (api.Secret, error) {
	state, err := s.env.Store.Linearizable(ctx)
	if err != nil {
		return api.Secret{}, err
	}
	who, row := c.Caller.Identity, fsm.SecretNamed(state, c.Body.Name)
	if who.Role != api.RoleOperator && (row == nil || row.Cluster == "" || row.Cluster != who.Cluster) {
		return api.Secret{}, api.Errorf(api.KeyMissing, "the keepers have no secret %.200q for the proxies of cluster %s", c.Body.Name, who.Cluster)
	}
	if err := mayRead(state, c.Caller, c.Body.Name); err != nil {
		return api.Secret{}, err
	}
	secret, err := s.Read(state, c.Body.Name)
	if err == nil && callers.IsLocal(c.Caller) && isCheckKey(state, c.Body.Name) {
		secret.Value = string(accounts.CheckKey(secret.Value).For(strings.Split(callers.Accounts(c.Caller), ",")))
	}
	return secret, err
}

// Read opens a secret. The error of an absent one has the code KeyMissing.
func (s *Store) Read(state *fsm.State, name string) (api.Secret, error) {
	row := fsm.SecretNamed(state, name)
	if row == nil {
		return api.Secret{}, api.Errorf(api.KeyMissing, "the keepers have no secret %.200q: `zeroctl secret list` shows the names", name)
	}
	secret := describe(row)
	var err error
	secret.Value, err = s.Unseal(row)
	return secret, err
}

// Unseal returns a row's value. It needs no state, so it also works without a leader.
func (s *Store) Unseal(row *fsm.Secret) (string, error) {
	ca := s.keys()[row.Authority]
	if ca == nil {
		return "", api.Errorf(api.Conflict, "keeper %s lacks the key of the CA %.12s, which sealed the secret %s: run `zeroctl secret recover` with that CA's zerokeeper.join",
			s.env.Name(), row.Authority, row.Name)
	}
	return open(ca, row)
}

func describe(row *fsm.Secret) api.Secret {
	return api.Secret{Name: row.Name, Cluster: row.Cluster, WhileUsed: row.WhileUsed, Created: time.Unix(0, row.Created).UTC()}
}

// filesIn returns the base names of the files that the configurations refer to.
func filesIn(configs ...*fsm.Config) map[string]bool {
	files := map[string]bool{}
	for _, c := range configs {
		if c == nil {
			continue
		}
		for ref := range strings.SplitSeq(string(c.Content), "}") {
			files[ref[strings.LastIndexByte(ref, '/')+1:]] = true
		}
	}
	return files
}

func (s *Store) delete(ctx context.Context, c *rpc.Request[api.SecretRequest]) (rpc.None, error) {
	state, err := s.env.Store.Linearizable(ctx)
	if err != nil {
		return rpc.None{}, err
	}
	switch row := fsm.SecretNamed(state, c.Body.Name); {
	case row == nil:
		return rpc.None{}, nil
	case filesIn(state.LiveConfig(row.Cluster))[row.Name]:
		return rpc.None{}, api.Errorf(api.Conflict, "the configuration of cluster %s refers to the secret %s: change that first", row.Cluster, row.Name)
	}
	for _, g := range state.Groups() {
		if live := state.LiveConfig(g.Cluster); live != nil && strings.Contains(string(live.Content), "${secret:"+c.Body.Name+"}") {
			return rpc.None{}, api.Errorf(api.Conflict, "a backup policy or a receiver of cluster %s refers to the secret %s: change that first", g.Cluster, c.Body.Name)
		}
	}
	if err := s.mayDelete(state, fsm.SecretNamed(state, c.Body.Name)); err != nil {
		return rpc.None{}, err
	}
	return rpc.None{}, propose.Report(ctx, s.env, &fsm.DeleteSecret{Name: c.Body.Name})
}

func (s *Store) list(ctx context.Context, c *rpc.Request[api.Page]) (api.SecretListAnswer, error) {
	state, err := s.env.Store.Linearizable(ctx)
	if err != nil {
		return api.SecretListAnswer{}, err
	}
	rows, next, err := feature.Page(fsm.Secrets(state), c.Body, func(row *fsm.Secret) string { return row.Name })
	answer, keys := api.SecretListAnswer{Secrets: []api.Secret{}, Next: next}, s.keys()
	for _, row := range rows {
		secret := describe(row)
		if keys[row.Authority] == nil {
			secret.LacksCA = row.Authority
		}
		answer.Secrets = append(answer.Secrets, secret)
	}
	return answer, err
}
