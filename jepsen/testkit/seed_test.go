package testkit

import (
	"bytes"
	"testing"
)

func TestSeedFollowsItsVariable(t *testing.T) {
	for value, want := range map[string]uint64{"": DefaultSeed, "7": 7, "0": 0, "-1": 0, "Random": 0} {
		if got, err := parseSeed(value); got != want || (err != nil) != (want == 0) {
			t.Errorf("ZERO_SEED=%s gives %d, %v; want %d", value, got, err, want)
		}
	}
	if got, err := parseSeed("random"); got <= DefaultSeed || err != nil {
		t.Errorf("ZERO_SEED=random gives %d, %v", got, err)
	}
}

func TestDrawsDependOnTheName(t *testing.T) {
	if first := RandomBytes("a", 32); !bytes.Equal(first, RandomBytes("a", 32)) || bytes.Equal(first, RandomBytes("b", 32)) {
		t.Error("one name must give the same bytes, and another name others")
	}
}
