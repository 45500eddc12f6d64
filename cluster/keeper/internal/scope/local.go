package scope

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/wire"
)

// Accounts returns the accounts in a local proxy's certificate, and "" for every other caller.
func Accounts(caller wire.Principal) string {
	if caller.Identity == nil {
		return ""
	}
	return caller.Identity.Accounts
}

// IsLocal reports whether the caller is a local proxy.
func IsLocal(caller wire.Principal) bool { return Accounts(caller) != "" }

// Serves reports whether a proxy may act for a user.
func Serves(caller wire.Principal, user string) bool {
	return !IsLocal(caller) || slices.Contains(strings.Split(Accounts(caller), ","), user)
}
