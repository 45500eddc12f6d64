package exit

import (
	"errors"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
)

// ErrLeaderUnreachable means that a keeper follows a leader which this host cannot reach.
var ErrLeaderUnreachable = errors.New("the leader is not reachable from here")

// Advice returns a next step for errors whose message may lack one.
func Advice(err error) string {
	if errors.Is(err, link.ErrNoTLS) {
		return "zeroctl has an identity, and so never falls back to plain. --identity none calls a fleet that does not require mTLS."
	}
	if errors.Is(err, ErrLeaderUnreachable) {
		return "--keepers must name an address that reaches the leader. \"zeroctl status --consistency stale\" shows what a follower knows."
	}
	switch APICode(err) {
	case api.NetConnect:
		return "Are the keepers running, and does --keepers (or ZERO_KEEPERS) name their control ports?"
	case api.NoLeader, api.NotLeader, api.NotReady:
		return "A majority of the keepers must be up and reach each other; \"zeroctl member list\" shows which are."
	case api.OutcomeUnknown:
		return "It may or may not have happened. Check before you try again."
	case api.UnknownRequest:
		return "The keeper does not know this request: it is older than this zeroctl. \"zeroctl version --keepers …\" shows both."
	case api.SwitchInProgress:
		return "\"zeroctl switch list\" shows it; it can be stopped with \"zeroctl switch abort\"."
	case api.ForeignIdentity:
		return "Does --keepers name the fleet of your identity? --identity (or ZERO_IDENTITY) chooses another file."
	case api.Revoked, api.IdentityExpired:
		return "For a new identity of your own, send the output of \"zeroctl trust request\" to an operator."
	case api.PlainRefused:
		return "zeroctl presents --identity (or ZERO_IDENTITY), or else ~/.config/zero/identity.pem. \"zeroctl trust request\" asks for one."
	case api.NotEmpty:
		return "Check the address. With --force the clone replaces the server's data."
	case api.Deadline:
		if e, ok := errors.AsType[*Error](err); ok && e.API == api.Deadline {
			return "" // a command's own --wait ran out, and its message says so
		}
		return "A longer --timeout may help."
	}
	return ""
}
