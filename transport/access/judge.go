package access

import (
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Judge returns nil if the caller may send the request to the keepers' port or an agent's port.
// The error is an *api.Error with the code Forbidden or PlainRefused.
func Judge(caller wire.Principal, request string) error { return requestRows.judge(caller, request) }

// JudgeOrder is [Judge] for what an agent or a proxy receives over its link to the keepers.
func JudgeOrder(sender wire.Principal, order string) error { return orderRows.judge(sender, order) }

// Changes reports whether a request to the keepers changes something on the caller's behalf.
// It is false for reads, and for the routine of daemons, such as heartbeats.
func Changes(request string) bool {
	r := requestRows[request]
	return r != nil && slices.Contains(r.changes, request)
}

func (t table) judge(caller wire.Principal, request string) error {
	r := t[request]
	if r == nil {
		return api.Errorf(api.Forbidden, "%.64s: no role may send this request here", request)
	}
	role, allowed := roleOf(caller.Role), r.roles
	switch {
	case caller.Identity == nil && r.plain != 0:
		allowed = r.plain
	case caller.Identity != nil && caller.Identity.Accounts != "":
		role = local
	case caller.Identity != nil && role == viewer && roleOf(caller.Identity.Role)&readers == 0:
		role = reporter
	}
	switch {
	case role == local && allowed&role == 0:
		return api.Errorf(api.Forbidden, "%s: not for a local proxy, which only serves its accounts", request)
	case role == reporter && allowed&role == 0:
		return api.Errorf(api.Forbidden, "%s: not for a viewer with a daemon's certificate; use an identity of: %v", request, allowed)
	case allowed&role == 0:
		return api.Errorf(api.Forbidden, "%s: not for the role %q; use an identity of: %v", request, caller.Role, allowed)
	case caller.Identity != nil:
		return nil
	case r.needs == certificate:
		return api.Errorf(api.PlainRefused, "%s needs a certificate of the fleet in every mode: give zeroctl --identity, or a daemon its join file", request)
	case r.needs == encryption && caller.TLS == nil:
		return api.Errorf(api.PlainRefused, "%s carries a secret: send it over TLS", request)
	case r.needs == proof && caller.Auth == "":
		return api.Errorf(api.Forbidden, "%s: the caller has shown neither a certificate nor a token", request)
	}
	return nil
}
