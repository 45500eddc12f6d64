package tasks

import "testing"

// Stored records have these names, and decisions compare them. Never change one.
func TestReleasedSpellings(t *testing.T) {
	for released, now := range map[string]string{
		"auto_clone (empty server)": byFilling,
		"archive-gap":               byGap,
	} {
		if now != released {
			t.Errorf("%q was released as %q", now, released)
		}
	}
}
