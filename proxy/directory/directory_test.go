package directory

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport"
)

// The tests against real keepers are in cluster/keeper/directory.

func TestRowsOutliveTheKeepers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keepers, err := transport.NewClient(transport.ClientConfig{
			Endpoints: []string{"keeper.test:1"},
			Dial:      func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer keepers.Close()
		var log strings.Builder
		d := New(keepers, hclog.New(&hclog.LoggerOptions{Output: &log}))
		d.Apply(transfers(true, site("1", "a", "x")))
		<-d.Loaded()
		const outage = 5 * time.Minute
		ctx, cancel := context.WithTimeout(t.Context(), outage)
		defer cancel()
		var running sync.WaitGroup
		running.Go(func() { d.Run(ctx) })
		if err := d.Sync(ctx); err == nil || d.Age() > syncTimeout {
			t.Errorf("Sync returned %v after %s", err, d.Age())
		}
		running.Wait()
		if d.Transfer("1") == nil || d.Age() != outage || strings.Count(log.String(), "\n") != 1 {
			t.Errorf("row %v, age %s, log:\n%s", d.Transfer("1"), d.Age(), &log)
		}
	})
}
