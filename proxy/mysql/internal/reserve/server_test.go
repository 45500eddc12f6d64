package reserve

import (
	"errors"
	"io"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// database numbers and counts connections as a server does. A login takes a millisecond of simulated time.
type database struct {
	mu                        sync.Mutex
	max, open, counts, logins int
	id                        uint32
	failure                   error // of counts
}

func (d *database) locked(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *database) connect(kind *int) (id uint32) {
	d.locked(func() { d.open++; d.id++; *kind++; id = d.id })
	time.Sleep(time.Millisecond)
	return id
}

func (d *database) count() (c Count, err error) {
	id := d.connect(&d.counts)
	d.locked(func() { d.open--; c, err = Count{Max: d.max, Open: d.open, ID: id}, d.failure })
	return c, err
}

// crowd sends n clients through each proxy at once, and returns the errors other than ErrFull.
func (d *database) crowd(t *testing.T, proxies []Server, n int) (errs error) {
	var all sync.WaitGroup
	r := Request{Need: New, Count: d.count, Go: all.Go, Timeout: time.Second}
	for i := range n * len(proxies) {
		all.Go(func() {
			opened := false
			err := proxies[i%len(proxies)].Open(t.Context(), r, func() (uint32, error) { opened = true; return d.connect(&d.logins), nil })
			d.locked(func() {
				if err != nil && opened {
					d.open--
				}
				if !errors.Is(err, ErrFull) {
					errs = errors.Join(errs, err)
				}
			})
		})
	}
	all.Wait()
	return errs
}

func TestAnyNumberOfProxiesLeavesTheReserve(t *testing.T) {
	for _, tt := range []struct{ proxies, max, want int }{{1, 151, 139}, {3, 151, 139}, {40, 151, 139}, {1, 20, 16}, {1, 10, 9}} {
		synctest.Test(t, func(t *testing.T) {
			d, proxies := &database{max: tt.max, id: math.MaxUint32 - 50}, make([]Server, tt.proxies)
			for _, through := range [][]Server{proxies, proxies, proxies[:1]} {
				if err := d.crowd(t, through, 200); err != nil || d.open > tt.want {
					t.Fatalf("%+v: %d are open: %v", tt, d.open, err)
				}
				time.Sleep(minPause)
			}
			if d.open != tt.want {
				t.Errorf("%+v: only %d are open", tt, d.open)
			}
		})
	}
}

func TestCostOfLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, proxy := &database{max: 151}, make([]Server, 1)
		crowds := func(times, n int) {
			for range times {
				if err := d.crowd(t, proxy, n); err != nil {
					t.Fatal(err)
				}
			}
		}
		crowds(100, 1)
		if d.counts != 1 {
			t.Errorf("100 logins took %d counts", d.counts)
		}
		crowds(1, 100)
		time.Sleep(lifetime)
		d.counts, d.logins = 0, 0
		crowds(10, 100)
		if d.counts != 1 || d.logins != 0 {
			t.Errorf("refused clients took %d counts and %d logins", d.counts, d.logins)
		}
		d.open--
		proxy[0].Left()
		crowds(1, 1)
		if d.open != 139 {
			t.Error("a free connection was not taken")
		}
	})
}

func TestALostCountAdmitsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &database{max: 151, failure: io.EOF}
		if err := d.crowd(t, make([]Server, 1), 200); !errors.Is(err, io.EOF) || d.open != 0 {
			t.Errorf("%d are open: %v", d.open, err)
		}
	})
}

func TestABurstIsNoFullServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, proxy := &database{max: 151}, make([]Server, 1)
		for range 5 {
			time.Sleep(staleAfter / 2)
			if err := d.crowd(t, proxy, 200); err != nil || proxy[0].Refused().IsZero() {
				t.Fatalf("a server that keeps refusing clients is not reported: %v", err)
			}
		}
		time.Sleep(staleAfter + lifetime)
		if !proxy[0].Refused().IsZero() {
			t.Error("the server counts as full, although no client has needed a connection since the burst")
		}
	})
}
