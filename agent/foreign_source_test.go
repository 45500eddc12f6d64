package agent

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestSourceOnThePrimary(t *testing.T) {
	for name, c := range map[string]struct {
		source, io, file  string
		seenWithout, open bool
		alarm             string
	}{
		"a promotion whose order was lost":   {source: primary, io: "Yes", file: "bin.1"},
		"left by an agent that died":         {source: primary, io: "No", open: true},
		"left by a failed RESET":             {source: primary, io: "No", file: "bin.1", seenWithout: true, open: true},
		"an outside server":                  {source: other, io: "Yes", file: "bin.1", seenWithout: true, open: true, alarm: other},
		"an outside server, without agent":   {source: other, io: "No", alarm: other},
		"a member, not started":              {source: primary, io: "No", seenWithout: true, open: true, alarm: primary},
		"a member, started before any check": {source: primary, io: "Connecting", open: true, alarm: primary},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			r := newLeased(t, writable())
			r.amend(func(m *rolestate.Memory) { m.Prepared = 2 })
			g := grant(stamp(2, api.StepIdle), 2, own, true)
			g.Members = []api.Datasource{{Address: own}, {Address: primary}}
			if c.seenWithout {
				ok(t, r.hear(g))
			}
			source := replicating(c.source)
			source.IORunning, source.SourceFile = c.io, c.file
			r.db.set(func() { r.db.state.Replication, r.db.state.ReadOnly = source, !c.open })
			for range 2 {
				ok(t, r.hear(g))
				r.alarmed(c.alarm)
			}
			r.did("Promote")
			time.Sleep(time.Hour)
			ok(t, r.hear(g))
			r.alarmed("")
		})
	}
}
