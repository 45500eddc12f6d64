package reserve

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPlacesOutlastASwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Places
		var session uint32
		login := func(when, group, server string, want bool) {
			t.Helper()
			session++
			if got := p.Take(session, group, server); got != want {
				t.Errorf("%s: admitted is %t", when, got)
			}
		}
		login("before any refusal", "orders", "", true)
		p.Full("orders", "old")
		login("the full primary has room again", "orders", "old", true)
		login("while writes are held", "orders", "", false)
		login("another group", "billing", "", true)
		p.Full("orders", "new")
		login("on the new primary", "orders", "new", false)
		p.Leave(1)
		login("after a session has ended", "orders", "new", true)
		login("that place is taken", "orders", "new", false)
		<-time.After(keptFor)
		login("after the time to move", "orders", "new", true)
	})
}
