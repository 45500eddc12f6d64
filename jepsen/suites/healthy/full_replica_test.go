package healthy

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

var long = flag.Bool("long", false, "also fill a replica's two volumes one at a time")

// TestFullReplicaBlocksNoFailover: the replica leaves the record while the primary lives, and the other one takes over.
func TestFullReplicaBlocksNoFailover(t *testing.T) {
	if *seedsFlag+*entriesFlag+*eachFlag != "" || *drawFlag != 0 {
		t.Skip("the flags pick other runs")
	}
	cases := []string{"agent and logs"}
	if *long {
		cases = append(cases, "agent", "logs")
	}
	for _, volumes := range cases {
		t.Run(volumes, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, false, fleet.Features{})
			r := s.server("db2")
			recordedAs := func(state string) {
				s.must(s.until(func(st status) error {
					return expect(len(st.Groups) > 0 && slices.ContainsFunc(st.Groups[0].Datasources, func(d api.GroupMember) bool {
						return d.Address == r.Addr() && d.Replica == state
					}), "db2 is not recorded as %q: %s", state, st)
				}))
			}
			recordedAs(api.ReplicaMember)
			var fillers []func()
			if strings.Contains(volumes, "agent") {
				fillers = append(fillers, s.fill(s.volumeOf(r.agent), 0))
			}
			if strings.Contains(volumes, "logs") {
				fillers = append(fillers, s.fill(s.volumeOf(r), 0))
				s.must(s.until(func(st status) error {
					return expect(strings.Contains(st.String(), "its replication waits for disk space"), "status does not name the wait: %s", st)
				}))
			}
			recordedAs("")
			s.writes(2)
			s.load.Stop() // the new primary will have no replica that acknowledges
			old := s.primary()
			s.must(old.Kill())
			s.must(s.tookOver(old))
			s.must(s.lossless())
			for _, remove := range fillers {
				remove()
			}
			if volumes == "agent" { // a server looks for room only once a minute
				recordedAs(api.ReplicaMember)
			}
			if loss, err := s.load.Examine(s.Context(), s.primary().DB(), database); err != nil || len(loss.Lost) > 0 {
				t.Errorf("acknowledged rows are missing: %+v, %v", loss, err)
			}
		})
	}
}
