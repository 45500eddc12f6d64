package switching

import "testing"

// Stored records have these names, and decisions compare them. Never change one.
func TestReleasedSpellings(t *testing.T) {
	for released, now := range map[string]string{
		"the primary is gone":                    ruleGone,
		"an operator treats the primary as lost": ruleDeclared,
		"choice of the new primary":              ruleChoice,
		"fit for clients":                        ruleFit,
		"rows":                                   rowsName,
	} {
		if now != released {
			t.Errorf("%q was released as %q", now, released)
		}
	}
}
