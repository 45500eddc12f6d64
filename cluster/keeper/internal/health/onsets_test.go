package health

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

func TestFindingsKeepTheirStart(t *testing.T) {
	var o onsets
	led := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	look := func(after time.Duration, f api.Finding, since time.Time, orEarlier bool) {
		t.Helper()
		list := []api.Finding{f}
		o.date(list, led.Add(after))
		if !list[0].Since.Equal(since) || list[0].OrEarlier != orEarlier {
			t.Errorf("after %v: %+v, want since %v, or earlier %t", after, list[0], since, orEarlier)
		}
	}
	lag := api.Finding{Kind: "replica-lag", Subject: "a"}
	look(0, lag, time.Time{}, false) // a follower
	o.reset(led)
	look(lookEvery, lag, led.Add(lookEvery), true)
	look(time.Hour, lag, led.Add(lookEvery), true)
	look(2*time.Hour, api.Finding{Kind: "primary-down", Since: led}, led, false)
	look(3*time.Hour, lag, led.Add(3*time.Hour), false) // it had cleared
}
