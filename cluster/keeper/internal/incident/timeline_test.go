package incident

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestFindingsKeepTheirStart(t *testing.T) {
	var line Timeline
	look := func(after time.Duration, f api.Finding, since time.Time, orEarlier bool) {
		t.Helper()
		list := []api.Finding{f}
		line.Date(list, start.Add(after))
		line.Record(list, start.Add(after))
		if !list[0].Since.Equal(since) || list[0].OrEarlier != orEarlier {
			t.Errorf("after %v: %+v, want since %v, or earlier %t", after, list[0], since, orEarlier)
		}
	}
	lag := api.Finding{Kind: "replica-lag", Subject: "a"}
	look(0, lag, time.Time{}, false) // a follower
	line.Lead(start)
	look(time.Second, lag, start.Add(time.Second), true)
	look(time.Hour, lag, start.Add(time.Second), true)
	look(2*time.Hour, api.Finding{Kind: "primary-down", Since: start}, start, false)
	look(3*time.Hour, lag, start.Add(3*time.Hour), false) // it had cleared
	line.Lead(start.Add(4 * time.Hour))
	look(4*time.Hour, lag, start.Add(4*time.Hour), true)
}

// A letter is a second with the finding (x), with its note (n), with a new leader's note (e), or without it.
func TestAlarmsSettle(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := finding.Brake.About("s", "t")
		unsure := finding.Announced(f, start)
		unsure.Incident = OfElection
		rounds := map[rune][]api.Finding{'x': {f}, 'n': {finding.Announced(f, start)}, 'e': {unsure}}
		long, gone := strings.Repeat("x", 9), strings.Repeat(".", 9)
		for seconds, want := range map[string]bool{
			long[1:]: false, long: true, long + gone[1:]: true, long + gone: false, long[1:] + gone + "x": false, long + gone[1:] + "x": true,
			strings.Repeat("x..", 9): true, strings.Repeat("n", 9): false, long + strings.Repeat("n", 9): false, strings.Repeat("e", 9): true,
		} {
			// Neither a busy console nor pauses of the keeper change the outcome.
			for pause, times := range map[time.Duration]int{time.Second: 1, time.Second / 10: 10, time.Hour: 1} {
				var line Timeline
				line.Lead(time.Now())
				line.Resume(Delays{Settle: 8 * time.Second, Step: time.Second}, nil)
				for _, second := range seconds {
					for range times {
						wait.Sleep(t.Context(), pause)
						line.Record(rounds[second], time.Now())
					}
				}
				if _, got := line.Alarms()[IDOf(f)]; got != want {
					t.Errorf("after %s, with a round every %s, it stands: %t", seconds, pause, got)
				}
			}
		}
	})
}
