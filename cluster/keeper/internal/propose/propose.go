package propose

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// InTerm proposes a leader's own decision, which holds only in that leader's term (R7).
func InTerm(ctx context.Context, env *feature.Env, term uint64, c fsm.Command) error {
	_, err := feature.Refused(env.Store.ProposeInTerm(ctx, term, fsm.Header{}, c))
	return err
}

// Report proposes a proxy's or agent's report, which is valid in any term.
func Report(ctx context.Context, env *feature.Env, c fsm.Command) error {
	_, err := feature.Refused(env.Store.Propose(ctx, fsm.Header{}, c))
	return err
}

// Supported reports whether every keeper supports the command.
func Supported(env *feature.Env, c fsm.Command) bool {
	level, _ := fsm.Needs(fsm.Header{}, c)
	return !slices.ContainsFunc(env.Members(), func(m api.Member) bool { return m.FeatureLevel < level })
}

// Replied returns the first answer to a retried request. Handlers call Replied before they examine the state, because the
// first try may have changed the state.
func Replied(state *fsm.State, req *wire.Request) (result fsm.Result, again bool, err error) {
	h, err := feature.Header(req)
	if err != nil || h.Session == "" {
		return fsm.Result{}, false, err
	}
	if result, again = state.Replied(h.Session, h.Seq); !again {
		return fsm.Result{}, false, nil
	}
	result, err = feature.Refused(result, nil)
	return result, true, err
}
