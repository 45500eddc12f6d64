package sites

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// clients write to every address, so a second writable site would take rows that the first lacks.
type clients struct {
	*load.Load
	t *testing.T
}

// write offers each address that many writes a second.
func write(t *testing.T, rate int, dbs ...*sql.DB) clients {
	connections := max(4, rate/15)  // each waits for its commits
	after := time.Now().UnixMicro() // keeps the numbers of a test's loads apart
	l := load.Start(t.Context(), load.Config{DBs: dbs, Connections: connections, Every: time.Duration(connections) * time.Second / time.Duration(rate), Timeout: time.Minute, After: after})
	t.Cleanup(l.Stop)
	c := clients{l, t}
	c.awaitWrites(10)
	return c
}

func (c clients) awaitWrites(n int) {
	c.t.Helper()
	before, _ := c.Acknowledged()
	since := time.Now()
	patience.Await(c.t, "writes", func(context.Context) error {
		if now, _ := c.Acknowledged(); now-before < n {
			failures := c.Failures(load.Span{From: since, To: time.Now()})
			return fmt.Errorf("%d of %d; last failures: %v", now-before, n, failures[max(0, len(failures)-4):])
		}
		return nil
	})
}

// agreeWith is awaitRows for sites that must also be healthy, and find their servers' rows equal.
func (c clients) agreeWith(sites ...*site) {
	c.t.Helper()
	for _, x := range sites {
		c.awaitRows(x)
		succeeds(c.t, x.Healthy(c.t.Context()))
		x.verify()
	}
}

// awaitRows stops the clients. Every server must then have each acknowledged write once, and no refused one.
func (c clients) awaitRows(x *site) {
	c.t.Helper()
	c.Stop()
	ctx := c.t.Context()
	for _, server := range x.Servers {
		patience.Await(c.t, "the rows of "+server.Name()+" at "+x.name, func(context.Context) error {
			loss, err := c.Examine(ctx, server.DB(), stage.Database)
			if len(loss.Lost)+len(loss.Doubled)+len(loss.Partial) > 0 {
				return fmt.Errorf("%d writes are lost, %d doubled and %d partial", len(loss.Lost), len(loss.Doubled), len(loss.Partial))
			}
			return err
		})
		wrong, err := c.FalseAnswers(ctx, server.DB(), stage.Database)
		if err != nil || len(wrong.Confirmed)+len(wrong.RolledBack) > 0 {
			c.t.Errorf("false answers by %s at %s: %+v, %v", server.Name(), x.name, wrong, err)
		}
	}
}

// verify compares all rows. It first waits for a comparison that the keepers have begun after a crash.
func (x *site) verify() {
	x.t.Helper()
	printed, code, err := x.try("group", "verify", stage.Group)
	succeeds(x.t, err)
	if strings.Contains(printed, "is running") {
		x.ctl("group", "verify", stage.Group, "--follow")
		x.ctl("group", "verify", stage.Group)
	} else if code != 0 {
		x.t.Fatalf("exit %d", code)
	}
}
