package secrets

import (
	"fmt"
	"slices"
	"strings"

	callers "github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wire"
)

// mayRead gives a local proxy only the probe's password, and those of its own users in the live configuration.
// Of a check key, get gives it only its own part.
func mayRead(state *fsm.State, caller wire.Principal, secret string) error {
	if !callers.IsLocal(caller) || secret == api.ProbeSecret || isCheckKey(state, secret) {
		return nil
	}
	refusal := api.Errorf(api.Forbidden, "the secret %s is not for the local proxy %s, which serves only %s", secret, caller.ID, callers.Accounts(caller))
	live := state.LiveConfig(caller.Identity.Cluster)
	if live == nil {
		return refusal
	}
	parsed, err := conf.Parse(live.Content, conf.Options{Dev: true})
	if err != nil {
		return fmt.Errorf("read version %s of cluster %s: %w", live.ConfigID, live.Cluster, err)
	}
	names := func(ref conf.Ref) bool { return strings.HasSuffix(string(ref), "/fleet-secrets/"+secret+"}") }
	own := false
	for _, u := range parsed.Users {
		switch {
		case !slices.ContainsFunc([]conf.Ref{u.Password, u.SecondPassword, u.BackendPassword}, names):
		case callers.Serves(caller, u.Name):
			own = true
		case names(u.Password), names(u.SecondPassword): // another user logs in with it, as with a table of passwords
			return refusal
		}
	}
	if !own {
		return refusal
	}
	return nil
}
