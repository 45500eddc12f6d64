package verify

import "testing"

// Stored records have these names, and decisions compare them. Never change one.
func TestReleasedSpellings(t *testing.T) {
	if released := "not found again"; notFoundAgain != released {
		t.Errorf("%q was released as %q", notFoundAgain, released)
	}
}
