package pool

import (
	"testing"
	"time"
)

// Kept slots are few, expire, and make nobody wait or open a connection.
func TestKept(t *testing.T) {
	const limit = maxKept + 4
	now := time.Unix(0, 0)
	p := New[*conn](limit)
	p.now = func() time.Time { return now }
	kept := 0
	for range limit {
		s := get(t, p, 0)
		var answer func()
		answer = func() {
			if s.Unneeded() {
				kept++
				s.Rest(Kept, answer)
			} else {
				kept--
				s.Put(0, &conn{})
			}
		}
		s.Rest(Plain, answer)
	}
	want := func(n int, when string) {
		t.Helper()
		if kept != n {
			t.Fatalf("%s: %d slots are kept, want %d", when, kept, n)
		}
	}
	now = now.Add(time.Second)
	p.Sweep(0)
	want(limit, "after a pause")
	get(t, p, 1).Free()
	want(limit-1, "after another key in a full pool")
	if s := get(t, p, 0); s.Conn == nil || s.Crowded() {
		t.Error("the pool grows, or counts as crowded")
	}
	p.Sweep(0)
	want(maxKept, "after the next sweep")
	now = now.Add(idleLife)
	p.Sweep(2)
	want(2, "much later")
	p.RecallKept()
	want(0, "at a server's limit")
}
