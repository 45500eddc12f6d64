package upstream

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestSilentAddressesCostOneTimeout(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		dial := func(ctx context.Context, address string) (*Conn, error) {
			switch address {
			case "up":
				return &Conn{}, nil
			case "silent":
				wait.Sleep(ctx, loginTimeout)
			}
			return nil, context.DeadlineExceeded
		}
		for addresses, want := range map[string]time.Duration{
			"up up": 0, "closed up": 0, "silent up up": headStart, "silent silent silent": loginTimeout + 2*headStart,
		} {
			began := time.Now()
			_, err := firstOf(t.Context(), strings.Fields(addresses), func(*Conn) { t.Error("a needless login") }, dial)
			if took := time.Since(began); took != want || (err == nil) != strings.Contains(addresses, "up") {
				t.Errorf("%s: %v after %s, want %s", addresses, err, took, want)
			}
		}
	})
}
