package guard

import (
	"context"
	"testing"
	"time"
)

func TestOrphanEndsParking(t *testing.T) {
	for name, test := range map[string]struct {
		parked, nextAgent bool
		writable          func(look int) bool
		want              bool
	}{
		"the candidate is promoted":       {parked: true, writable: func(look int) bool { return look > 5 }, want: true},
		"the switch is rolled back":       {parked: true, writable: func(int) bool { return false }},
		"the source is briefly writable":  {parked: true, writable: func(look int) bool { return look%promotedLooks != 0 }},
		"an operator stopped the applier": {writable: func(int) bool { return true }},
		"the next agent has started":      {parked: true, nextAgent: true, writable: func(int) bool { return true }},
	} {
		withGuard(t, func(s *stand) {
			looks, started := 0, false
			s.post.SetParked(test.parked)
			s.mu.Lock()
			s.endParking = func(_ context.Context, now bool) (bool, bool, error) {
				looks++
				if test.nextAgent {
					s.post.agent.Store(agentPID + 1)
				}
				started = started || now && test.writable(looks)
				return true, test.writable(looks), nil
			}
			s.parent = initPID
			s.mu.Unlock()
			began := time.Now()
			<-s.ended
			if started != test.want || time.Since(began) > giveUp+2*parkedLook {
				t.Errorf("%s: started the applier: %t, ended after %v", name, started, time.Since(began))
			}
		})
	}
}
