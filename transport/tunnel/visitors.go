package tunnel

import (
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/wait"
)

// Networks are the sources that a transfer admits. The zero value admits everybody.
type Networks struct{ list []netip.Prefix }

// ParseNetworks reads a transfer's AllowFrom. A malformed network admits nobody.
func ParseNetworks(allowFrom string) (n Networks) {
	if allowFrom == "" {
		return n
	}
	for text := range strings.SplitSeq(allowFrom, ",") {
		network, _ := netip.ParsePrefix(text) // the zero prefix contains no address
		n.list = append(n.list, network)
	}
	return n
}

// Admit reports whether a visitor may use the transfer. An unknown address is in no network.
func (n Networks) Admit(visitor netip.Addr) bool {
	visitor = visitor.Unmap().WithZone("")
	return n.list == nil || slices.ContainsFunc(n.list, func(p netip.Prefix) bool { return p.Contains(visitor) })
}

// ParseAddress reads the Source or the Local of an [Open]. The result is invalid if the text is no IP:port.
func ParseAddress(text string) netip.AddrPort {
	a, _ := netip.ParseAddrPort(text)
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

// The lines that a [VisitorLog] writes in a minute. Admitted and refused visitors count apart.
const (
	linesOfAddress  = 10 // at one transfer
	linesOfTransfer = 600
	linesInAll      = 6000
)

// VisitorLog logs who uses a transfer. A flood cannot fill the disk, and one address or transfer cannot hide the others.
// The zero value is ready for use.
type VisitorLog struct{ admitted, refused lineBudget }

// Admitted logs a visitor at the level info. details are pairs of key and value.
func (v *VisitorLog) Admitted(log hclog.Logger, transfer string, visitor netip.AddrPort, details ...any) {
	v.admitted.note(log, "a visitor has connected", transfer, visitor, details)
}

// Refused logs a visitor from outside the transfer's networks.
func (v *VisitorLog) Refused(log hclog.Logger, transfer string, visitor netip.AddrPort) {
	v.refused.note(log, "refused a visitor from outside --allow-from", transfer, visitor, nil)
}

// lineBudget counts the lines of one minute. Only a written line adds keys, which bounds the table.
type lineBudget struct {
	mu       sync.Mutex
	resets   wait.Window // of lines
	lines    map[lineKey]int
	unlogged int // visitors since the last line
}

// lineKey without an address counts for the whole transfer, and the zero key counts all lines.
type lineKey struct {
	transfer string
	address  netip.Prefix
}

func (b *lineBudget) note(log hclog.Logger, message, transfer string, visitor netip.AddrPort, details []any) {
	unlogged, ok := b.take(transfer, visitor.Addr(), time.Now())
	if !ok {
		return
	}
	args := append([]any{"transfer", transfer, "visitor", visitor.String()}, details...)
	if unlogged > 0 {
		args = append(args, "unlogged", unlogged)
	}
	log.Info(message, args...)
}

func (b *lineBudget) take(transfer string, visitor netip.Addr, now time.Time) (unlogged int, ok bool) {
	address, _ := visitor.Prefix(min(visitor.BitLen(), 64)) // one host can use a whole /64
	one, whole := lineKey{transfer, address}, lineKey{transfer: transfer}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.resets.Allow(now, 1, time.Minute) {
		b.lines = make(map[lineKey]int)
	}
	if b.lines[one] >= linesOfAddress || b.lines[whole] >= linesOfTransfer || b.lines[lineKey{}] >= linesInAll {
		b.unlogged++
		return 0, false
	}
	b.lines[one]++
	b.lines[whole]++
	b.lines[lineKey{}]++
	unlogged, b.unlogged = b.unlogged, 0
	return unlogged, true
}
