package tunnel

import (
	"slices"
	"strings"
	"testing"
)

func TestPinnedCAFollowsRotations(t *testing.T) {
	node, first, second := strings.Repeat("0", 64), strings.Repeat("1", 64), strings.Repeat("2", 64)
	for pin, want := range map[string][]string{first: {second}, node: {node}} {
		options := Options{Dir: t.TempDir(), Fingerprints: []string{pin}}
		c := must(New(options))
		c.file.id.ClientID, c.file.id.Token = "client", "token"
		for _, listed := range [][]string{{first}, {first, second}, {second}, nil, {second}} {
			c.followAuthorities(listed)
		}
		if pin == first {
			c = must(New(options))
			if err := c.file.load(); err != nil {
				t.Fatal(err)
			}
		}
		if got := c.anchors(); !slices.Equal(got, want) {
			t.Errorf("with the pin %.4s the client trusts %.4s, want %.4s", pin, got, want)
		}
	}
}
