package link

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/trust"
)

// CheckFleet refuses a data directory whose identity is of another fleet than a standing join file. It asks nobody.
// Other join files prove nothing: they stay on a host after its enrolment, and a wrong one must not stop a daemon.
func CheckFleet(dataDir, joinFile string) error {
	j, err := trust.LoadJoin(joinFile)
	if err != nil || dataDir == "" { // followJoinFile logs the error when the file is needed
		return nil
	}
	fleet, standing := j.Standing()
	if !standing {
		return nil
	}
	held, err := trust.Open(TrustDir(dataDir))
	if err != nil {
		return err
	}
	if own, enrolled := held.Identity(); enrolled && held.Roster().Version > 0 && own.Fleet != fleet {
		return fmt.Errorf("%s is of another fleet, and stays unchanged: it belongs to %s in the fleet %s, and %s is for the fleet %s; "+
			"to keep the data, bring back the join files of %[3]s, and otherwise use an empty volume", dataDir, describe(own), own.Fleet, joinFile, fleet)
	}
	return nil
}
