package replicas

import "testing"

// Stored records have these names, and decisions compare them. Never change one.
func TestReleasedSpellings(t *testing.T) {
	for released, now := range map[string]string{
		"the clients of era ":            clientsOf,
		"a KILL on the primary":          releasingKill,
		"the primary with semi-sync off": releasingSetting,
	} {
		if now != released {
			t.Errorf("%q was released as %q", now, released)
		}
	}
}
