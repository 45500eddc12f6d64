package failsafe

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// TestPromiseOfAnotherBoot counts whole again: the clock was reset.
func TestPromiseOfAnotherBoot(t *testing.T) {
	for name, change := range map[string]func(*promise){
		"over, on that clock":  func(p *promise) { p.End = 1 },
		"far, on that clock":   func(p *promise) { p.End = clock.Now().Add(time.Hour) },
		"this clock, far away": func(p *promise) { p.End, p.Boot = clock.Now().Add(time.Hour), "boot" },
	} {
		simnet.Run(t, name, func(t *testing.T) {
			dir := t.TempDir()
			given, err := OpenPromises(dir, "boot", false)
			ok(t, err)
			ok(t, given.give(clock.Now(), primary, stamp(2, api.StepIdle), longest.Promise, func() error { return nil }))
			p := given.promise
			p.Boot = "another"
			change(&p)
			ok(t, given.write(p))
			opened := clock.Now()
			again, err := OpenPromises(dir, "boot", false)
			ok(t, err)
			if left := again.Left(); left > p.Length || left < p.Length-clock.Since(opened) {
				t.Errorf("%v of %v are left", left, p.Length)
			}
			<-time.After(time.Millisecond) // an end that is counted anew now differs
			once, err := OpenPromises(dir, "boot", false)
			ok(t, err)
			if once.End != again.End && p.Boot == "another" {
				t.Error("the second start counts it anew")
			}
		})
	}
}

// TestWiped (R16): a directory that was begun a moment ago promises nothing and is
// not prepared for as long as what was there may have promised, also after another start.
func TestWiped(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		const brief = clock.Longest / 3
		dir := t.TempDir()
		for range 2 {
			p, err := OpenPromises(dir, "boot", true)
			ok(t, err)
			refused(t, p.RefuseWhileAlive(brief.Milliseconds()), api.PromiseAlive)
			refused(t, p.give(clock.Now(), primary, stamp(1, 0), clock.For(brief).Promise, func() error { return nil }), api.NoPromise)
			if p.Left() > 0 {
				t.Error("a new server cannot become writable")
			}
		}
		p, err := OpenPromises(dir, "another boot", false)
		ok(t, err)
		refused(t, p.RefuseWhileAlive(clock.Longest.Milliseconds()), api.PromiseAlive)
		p.Fresh = clock.Now().Add(-clock.For(brief).Promise)
		ok(t, p.RefuseWhileAlive(brief.Milliseconds()))
		refused(t, p.RefuseWhileAlive(clock.Longest.Milliseconds()), api.PromiseAlive) // keepers with longer leases
		ok(t, p.give(clock.Now(), primary, stamp(1, 0), clock.For(brief).Promise, func() error { return nil }))
	})
}
