package tunnel

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestNetworks(t *testing.T) {
	for _, c := range []struct {
		allowFrom, visitor string
		want               bool
	}{
		{"", "192.0.2.1:1", true},
		{"", "unknown", true},
		{"10.0.0.0/8,fe80::/10", "10.1.2.3:1", true},
		{"10.0.0.0/8,fe80::/10", "[::ffff:10.1.2.3]:1", true},
		{"10.0.0.0/8,fe80::/10", "[fe80::1%eth0]:1", true},
		{"10.0.0.0/8,fe80::/10", "11.0.0.1:1", false},
		{"0.0.0.0/0,::/0", "unknown", false},
		{"malformed", "10.0.0.1:1", false},
	} {
		if got := ParseNetworks(c.allowFrom).Admit(ParseAddress(c.visitor).Addr()); got != c.want {
			t.Errorf("%+v: admitted %v", c, got)
		}
	}
}

func TestAFloodOfVisitorsIsBoundedAndHidesNoOther(t *testing.T) {
	var b lineBudget
	now := time.Now()
	flood := func(transfer string, address func(int) string) (lines int) {
		for i := range 2 * linesOfTransfer {
			if _, ok := b.take(transfer, netip.MustParseAddr(address(i)), now); ok {
				lines++
			}
		}
		return lines
	}
	many := func(i int) string { return fmt.Sprintf("10.0.%d.%d", i>>8, i&255) }
	if n := flood("ssh", func(i int) string { return fmt.Sprintf("2001:db8::%x", i) }); n != linesOfAddress {
		t.Errorf("one /64 got %d lines", n)
	}
	if unlogged, ok := b.take("ssh", netip.MustParseAddr("192.0.2.1"), now); !ok || unlogged != 2*linesOfTransfer-linesOfAddress {
		t.Errorf("another address: logged %v, after %d without a line", ok, unlogged)
	}
	total := linesOfAddress + 1
	for i := range 20 {
		n := flood(fmt.Sprint("web", i), many)
		total += n
		if n > linesOfTransfer || i == 1 && n != linesOfTransfer {
			t.Errorf("transfer %d got %d lines", i, n)
		}
	}
	if total != linesInAll || len(b.lines) > 2*linesInAll {
		t.Errorf("%d lines and %d keys", total, len(b.lines))
	}
	now = now.Add(time.Minute)
	if flood("web0", many) != linesOfTransfer {
		t.Error("the next minute has no new budget")
	}
}

func TestRefusedVisitorsHideNoAdmittedOne(t *testing.T) {
	var text strings.Builder
	var visitors VisitorLog
	log, visitor := hclog.New(&hclog.LoggerOptions{Output: &text}), netip.MustParseAddrPort("192.0.2.1:9")
	for range 2 * linesInAll {
		visitors.Refused(log, "ssh", visitor)
	}
	visitors.Admitted(log, "ssh", visitor)
	if !strings.HasSuffix(text.String(), "a visitor has connected: transfer=ssh visitor=192.0.2.1:9\n") {
		t.Errorf("the log is\n%s", &text)
	}
}
