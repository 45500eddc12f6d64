package proxy

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestPassingErrorOfAConfiguration(t *testing.T) {
	for _, test := range []struct {
		name        string
		running     bool
		lasts       time.Duration
		mostFetches int
	}{
		{"a new proxy", false, time.Second, 6},
		{"a new proxy after a long failure", false, 20 * time.Second, 25},
		{"a running proxy", true, time.Second, 7},
	} {
		simnet.Run(t, test.name, func(t *testing.T) {
			var answers atomic.Bool
			k := newKeepers(t, 1)
			k.linked(newRig(t, func(c *Config) {
				c.ReadSecretFile = func(string) ([]byte, error) {
					if !answers.Load() {
						return nil, context.DeadlineExceeded
					}
					return []byte("secret"), nil
				}
			}))
			if test.running {
				k.set(func() { k.confID, k.content = "1.0.0", docAB })
				eventually(t, "the first version runs", func() bool { return k.last().ConfVersion == "1.0.0" })
			}
			k.set(func() { k.confID, k.content = "2.0.0", strings.ReplaceAll(docAB, "probe-password", "${file:/probe}") })
			eventually(t, "the error is reported", func() bool { return k.last().ConfError != "" })
			<-time.After(test.lasts)
			if n := k.count(api.ConfigFetch); n > test.mostFetches {
				t.Errorf("%d fetches in %s", n, test.lasts)
			}
			answers.Store(true)
			<-time.After(2 * time.Second)
			if b := k.last(); b.ConfVersion != "2.0.0" || b.ConfError != "" {
				t.Errorf("the proxy runs %q, and reports %q", b.ConfVersion, b.ConfError)
			}
		})
	}
}
