package agent

import (
	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/mysql"
)

// roundTrips returns the known round-trip times to the group's other servers, in microseconds.
func (a *Agent) roundTrips() map[string]int64 {
	db, own := a.cfg.Database.(*mysql.Server)
	if !own {
		return nil
	}
	times := map[string]int64{}
	for _, grant := range a.contact.Grants() {
		for _, member := range grant.Members {
			if roundTrip := (*database.Server)(db).Shared().RoundTrip(member.Address); roundTrip > 0 && member.Address != db.Address() {
				times[member.Address] = roundTrip.Microseconds()
			}
		}
	}
	return times
}
