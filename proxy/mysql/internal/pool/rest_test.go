package pool

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestALongQueueSharesTheGrace: owners that all rest reluctantly, and never come back, do not cost a Grace each.
func TestALongQueueSharesTheGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New[*conn](4)
		var wg sync.WaitGroup
		for range 200 {
			wg.Go(func() {
				s, err := p.Get(t.Context(), 0, 8*Grace)
				if err != nil {
					t.Error(err)
					return
				}
				began, recalled := time.Now(), make(chan struct{})
				s.Rest(WithGrace, func() { close(recalled) })
				<-recalled
				if time.Since(began) < leastGrace {
					t.Errorf("recalled after %v", time.Since(began))
				}
				s.Put(0, &conn{})
			})
		}
		for range 40 {
			<-time.After(Grace / 2)
			p.Sweep(0)
		}
		wg.Wait()
	})
}
