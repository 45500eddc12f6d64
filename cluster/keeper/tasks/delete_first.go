package tasks

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// makesRoomEdition is the first edition in which a clone deletes a redundant replica's data to make room.
	makesRoomEdition = 2
	// otherCopies is how many other servers must have all the writes of such a replica.
	otherCopies = 2
)

// consent is what a clone may do to its recipient's data.
type consent struct {
	force       bool
	deleteFirst string // see api.CloneDatasourceRequest
}

// consentFor adds what the group's edition allows to an operator's flags. After a rewind no other server has a replica's
// writes, and the rewind has checked the room by the flavour's own rule.
func (v view) consentFor(address string, force, deleteFirst bool) consent {
	switch {
	case !v.servers[address].Tasks.CanDeleteFirst:
	case deleteFirst:
		return consent{force: true, deleteFirst: api.DeleteAllowed}
	case v.group.Settings.Edition >= makesRoomEdition && !v.group.History.Abandons(address):
		return consent{force: force, deleteFirst: api.DeleteIfRedundant}
	}
	return consent{force: force}
}

// resumes reports whether a clone has deleted a server's data. The keepers repeat that clone even without auto_clone.
func (v view) resumes(address string) bool { return v.servers[address].Tasks.Deleted }

// closingAgain is closingFor for an automatic clone. One that resumes may close the primary if its predecessor did.
func (v view) closingAgain(address string) view {
	clones := v.history(address, fsm.TaskClone)
	return v.closingFor(address, v.resumes(address) && len(clones) > 0 && clones[0].Closes)
}

// holders returns the servers that could stand in for a replica's data, or why only an operator may delete that data.
func (v view) holders(address string) ([]string, error) {
	switch {
	case v.group.Settings.Edition < makesRoomEdition:
		return nil, refused("the configuration's defaults version is below %d", makesRoomEdition)
	case v.group.Replica(address) != "":
		return nil, api.Errorf(api.Busy, "%s has not left the semi-sync set", address)
	case v.compared.Disputed(v.primary(), address):
		return nil, refused("the rows of %s differ from the primary's, and may be the only good copy", address)
	}
	others := slices.DeleteFunc(slices.Clone(v.group.Datasources), func(other string) bool {
		s := v.servers[other]
		sound := s.alive() && !s.Empty && s.Unfit == "" && s.drift == "" && !v.compared.Disputed(v.primary(), other)
		filtered := s.Clients != nil && len(s.Clients.Filters) > 0
		leftAlone := s.apart == fsm.ApartHandsOff || s.apart == fsm.ApartAbandoned
		return other == address || !sound || filtered || leftAlone
	})
	if len(others) < otherCopies {
		return nil, refused("host group %s has no two other servers that run with complete data", v.group.Name)
	}
	return others, v.operatorsOwn(address)
}

// redundant fails unless two other servers have applied all that a replica has executed or received (R27). It compares
// MariaDB's states, because an errant transaction can hide behind a higher position.
func (f *Feature) redundant(ctx context.Context, v view, address, executed string) error {
	others, err := v.holders(address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	own, received := position.State(executed), position.Read(v.servers[address].HighWater)
	copies, lacking := 0, []string{}
	for _, other := range others {
		var log api.Binlog
		err := f.env.Agents.Order(ctx, other, api.BinlogFetch, api.BinlogFetchRequest{Role: api.BinlogMaster}, &log)
		has := position.State(log.GTIDBinlogState)
		switch err := cmp.Or(err, has.Err(), own.Err()); {
		case err != nil:
			lacking = append(lacking, other+" cannot be compared: "+err.Error())
		case other == v.primary() && !has.Covers(own):
			return refused("%s has transactions that the primary lacks: %s", address, position.Text(own.Minus(has)))
		case !has.Covers(own) || !position.OfPrimary(log.GTIDBinlogPos, log.GTIDSlavePos).Covers(received):
			lacking = append(lacking, other+" is behind it")
		default:
			copies++
		}
	}
	if copies < otherCopies {
		return api.Errorf(api.MayLoseWrites, "no two other servers have all the writes of %s: %s", address, strings.Join(lacking, "; "))
	}
	return nil
}
