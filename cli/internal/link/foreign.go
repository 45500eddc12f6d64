package link

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/trust"
)

// checkFleet refuses a data directory whose identity is of another fleet than a standing join file. It asks nobody.
// Other join files prove nothing: they stay on a host after its enrolment, and a wrong one must not stop a daemon.
func (n Network) checkFleet(dataDir string) error {
	fleet, standing := n.StandingFleet()
	if own, enrolled := n.Trust.Identity(); standing && enrolled && n.Trust.Roster().Version > 0 && own.Fleet != fleet {
		return fmt.Errorf("%s is of another fleet, and stays unchanged: it belongs to %s in the fleet %s, and %s is for the fleet %s; "+
			"to keep the data, bring back the join files of %[3]s, and otherwise use an empty volume", dataDir, describe(own), own.Fleet, n.member.joinFile, fleet)
	}
	return nil
}

// StandingFleet reads a daemon's join file, and returns its fleet if the file is a standing one.
func (n Network) StandingFleet() (fleet string, standing bool) {
	j, err := trust.LoadJoin(n.member.joinFile)
	if err != nil { // followJoinFile logs the error when the file is needed
		return "", false
	}
	return j.Standing()
}
