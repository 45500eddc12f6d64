package agent

import (
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// firstAnswer is how long a starting agent waits to be accepted or refused. Afterwards it assumes that the keepers are down.
const firstAnswer = 5 * time.Second

// Sole returns nil if this process may act for its datasource outside the keepers, as in the backup storage.
// It fails while the keepers know another agent for the datasource, and at the start until they have had time to say so.
func (a *Agent) Sole() error {
	latest := a.contact.Last()
	if latest.Conflict == "" && !latest.Heard && time.Since(latest.Answered) < firstAnswer {
		return api.Errorf(api.NotReady, "this agent was just started, and the keepers have not accepted it yet")
	}
	return latest.Refusal()
}
