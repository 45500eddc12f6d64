package fleet

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// The gate's switches and failovers with both features depend on the first check.
func TestSeedsDrawEveryCombinationOfFeatures(t *testing.T) {
	if f := DrawFeatures(testkit.DefaultSeed); !f.Pool || !f.ReadSplit {
		t.Errorf("the default seed draws %s, want both", f)
	}
	drawn := map[Features]bool{}
	for seed := range uint64(4) {
		f := DrawFeatures(77 + seed)
		if again, err := ParseFeatures(f.String()); again != f || err != nil {
			t.Errorf("%s is read as %s, %v", f, again, err)
		}
		drawn[f] = true
	}
	if len(drawn) != 4 {
		t.Errorf("four consecutive seeds draw only %v", drawn)
	}
	if _, err := ParseFeatures("both"); err == nil {
		t.Error("an unknown name is accepted")
	}
}
