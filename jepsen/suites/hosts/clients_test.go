package hosts

import (
	"database/sql"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
)

// clients are applications that each stay with one proxy, so that a proxy that goes down hides nothing at the others.
type clients struct{ writing []client }

// client writes single rows on one connection, and transactions on another.
type client struct {
	*app
	host string
}

// start replaces the clients by one for each address, such as db1:6033. The operator's later checks cover their writes.
func (cs *clients) start(o *operator, addresses ...string) error {
	cs.stop()
	for _, address := range addresses {
		a, after := &app{dbs: []*sql.DB{openWith(o.T, o.lab, address, o.password)}}, int64(0)
		if o.app != nil {
			after = o.app.Last() + 10_000_000
		} else if err := load.Prepare(o.ctx, a.dbs[0]); err != nil {
			return err
		}
		a.Load = load.Start(o.ctx, load.Config{DBs: a.dbs, Connections: 2, Every: 100 * time.Millisecond, Timeout: 30 * time.Second, After: after})
		o.Cleanup(a.Stop)
		o.app, o.apps = a, append(o.apps, a)
		host, _, _ := strings.Cut(address, ":")
		cs.writing = append(cs.writing, client{a, host})
	}
	return nil
}

func (cs *clients) stop() {
	for _, c := range cs.writing {
		c.Stop()
		c.dbs[0].SetMaxIdleConns(0) // ends its sessions
	}
	cs.writing = nil
}

// seen is what a client saw in a span of time.
type seen struct {
	host     string
	failures []load.Failure
	pause    time.Duration // the longest time without an acknowledged write
}

func (c client) since(moment time.Time) seen {
	span := load.Span{From: moment, To: time.Now()}
	return seen{c.host, c.Failures(span), c.Gap(span)}
}

func (s seen) String() string {
	text := fmt.Sprintf("at %s a pause of %.2f s and %d errors", s.host, s.pause.Seconds(), len(s.failures))
	if len(s.failures) > 0 {
		text += fmt.Sprintf(", the first: %v", s.failures[0].Err)
	}
	return text
}
