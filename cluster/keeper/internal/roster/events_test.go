package roster_test

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func (r *rig) events(request string) []api.Event {
	r.t.Helper()
	var answer api.EventListAnswer
	r.ask(api.EventList, api.EventListRequest{Request: request, Last: 100}, &answer)
	return answer.Events
}

func TestEventsOfTrust(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		p1 := proxy("p1")
		for range 3 { // a host could otherwise push the operators' changes out of the log, long after its join file has expired
			must(r.request(p1, r.proxy))
		}
		r.refused(r.revoke(api.RoleOperator, "ann", false), api.Conflict, "your own identity")
		keepertest.Eventually(t, "the refusal's event", func() bool { return len(r.events(api.TrustRevoke)) > 0 })
		if e := r.events(api.TrustRevoke)[0]; e.Outcome != "refused" || !strings.Contains(e.Detail, "your own identity") {
			t.Errorf("the refusal: %+v", e)
		}
		if enrolments := r.events(api.TrustEnrol); len(enrolments) != 1 {
			t.Errorf("one enrolment and its retries have left %+v", enrolments)
		}
	})
}
