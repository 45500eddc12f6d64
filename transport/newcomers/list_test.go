package newcomers

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l List[string]
		yields := func(want string) {
			t.Helper()
			if c, ok := l.Yield(Patience); c != want || ok != (want != "") {
				t.Errorf("%q makes room, want %q", c, want)
			}
		}
		yields("")
		for _, c := range []string{"a", "b", "c"} {
			l.Add(c)
			time.Sleep(Patience / 4)
		}
		yields("") // each has its time
		l.Remove("a")
		l.Remove("a")
		time.Sleep(Patience / 2)
		yields("b")
		yields("")
		time.Sleep(Patience / 4)
		yields("c")
		yields("")
		l.Add("d")
		if all := slices.Collect(l.All()); l.Len() != 1 || !slices.Equal(all, []string{"d"}) {
			t.Errorf("%q are left", all)
		}
	})
}

func TestTheLargestSourceYields(t *testing.T) {
	source := func(ip string) netip.Addr { return Source(&net.TCPAddr{IP: net.ParseIP(ip)}) }
	flood, other := source("2001:db8::1"), source("192.0.2.1")
	var l List[string]
	l.AddFrom("the oldest", other)
	l.AddFrom("flood 1", flood)
	l.AddFrom("flood 2", source("2001:db8::2"))
	l.AddFrom("flood 3", flood)
	if c, ok := l.YieldTo(flood, time.Hour); ok {
		t.Errorf("the flood evicted %s", c)
	}
	if c, _ := l.YieldTo(other, time.Hour); c != "flood 1" {
		t.Errorf("another source evicted %q, want the oldest of the flood", c)
	}
	if c, ok := l.YieldTo(other, time.Hour); ok {
		t.Errorf("%s was evicted by a source that would be as large", c)
	}
	if c, _ := l.YieldTo(other, 0); c != "the oldest" {
		t.Errorf("after its patience, %q was evicted", c)
	}
}
