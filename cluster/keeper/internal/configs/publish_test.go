package configs

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// When all hosts move at once, one host's edit may still have the primary's former address. Only StaleGeneration makes it try again.
func TestAnOutdatedEditIsRefusedAsOutdated(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, noEdition)
		withoutPrimary := strings.Replace(noEdition, "a:1", "c:1", 1)
		for expect, want := range map[string]api.Code{"0.9.0": api.StaleGeneration, "1.0.0": api.ConfigCheck} {
			_, err := s.push(t.Context(), &rpc.Request[api.ConfigPushRequest]{Raw: new(wire.Request), Body: api.ConfigPushRequest{Content: withoutPrimary, Expect: expect}})
			if code, _ := api.CodeOf(err); code != want {
				t.Errorf("an edit of version %s gives %v, want code %d", expect, err, want)
			}
		}
	})
}
