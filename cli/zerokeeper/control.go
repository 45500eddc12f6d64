//go:build control

package main

import (
	"os"
	"strings"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/fsm"
)

// This build is for tests. ZERO_CONTROL lists deliberate faults, comma-separated, to prove that the checks can
// fail. ZERO_DIAL_MAP ("host:port=host:port,…") places relays between the keepers.
const (
	brokenSync     = "nosync"      // the log is written without fsync
	brokenReads    = "staleread"   // reads without proof of leadership
	brokenTTL      = "wallclock"   // times to live on the wall clock
	brokenSums     = "nosum"       // checksums of log entries are ignored
	brokenSessions = "nosessions"  // a retried request applies twice
	brokenProofs   = "noproof"     // leases are granted without proof of leadership (R1)
	brokenWaits    = "nowait"      // the keeper does not wait for leases to expire (R2)
	brokenMarks    = "nomarks"     // the keeper forgets received positions (R27)
	brokenSearch   = "nostrangers" // the keeper overlooks servers outside the record that acknowledge (R28)
)

var network link.Network

func init() {
	broken := daemon.Broken(brokenSync, brokenReads, brokenTTL, brokenSums, brokenSessions, brokenProofs, brokenWaits, brokenMarks, brokenSearch)
	cluster.Break(broken[brokenSync], broken[brokenReads], broken[brokenSums])
	keeper.Break(broken[brokenTTL], broken[brokenProofs], broken[brokenWaits], broken[brokenMarks], broken[brokenSearch])
	fsm.Break(broken[brokenSums], broken[brokenSessions])
	if relays := os.Getenv("ZERO_DIAL_MAP"); relays != "" {
		network.Relays = parseRelays(relays)
	}
}

// parseRelays maps each keeper to the relay that is dialled in its place.
func parseRelays(relays string) map[string]string {
	instead := map[string]string{}
	for pair := range strings.SplitSeq(relays, ",") {
		from, to, _ := strings.Cut(pair, "=")
		instead[from] = to
	}
	return instead
}
