package tasks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/fit"
)

// ackStuck is how long commits wait without any acknowledgement before they count as stuck.
const ackStuck = time.Second

// donor checks the named donor of a recipient, or chooses a donor.
func (v view) donor(recipient, named string) (string, error) {
	return v.source("be the donor", named, recipient, func(address string, s server) string {
		switch {
		case address == recipient:
			return "is the recipient"
		case !s.Tasks.CanDonate || s.Listen == "":
			return "has an agent that is not set up for clones"
		case s.accountsReplaced():
			return "has grant tables that would lock the recipient's agent out (run `zeroctl repair accounts " + v.group.Name + "` first)"
		case v.group.IsMySQL():
			return v.unlikeRecipient(s, v.servers[recipient])
		}
		return ""
	})
}

func (s server) accountsReplaced() bool {
	return s.Rehearsal != nil && slices.ContainsFunc(s.Rehearsal.Findings, func(f api.Finding) bool { return f.Kind == string(finding.AccountsReplaced) })
}

// unlikeRecipient says why a MySQL server's copy would not serve the recipient, or returns "". The clone plugin needs one
// series. Replication would skip the transactions that the recipient once wrote, so the copy must have them.
func (v view) unlikeRecipient(donor, recipient server) string {
	if a, b := position.Series(donor.ServerVersion), position.Series(recipient.ServerVersion); a != nil && b != nil && !slices.Equal(a, b) {
		return fmt.Sprintf("runs %s, and the recipient %s", donor.ServerVersion, recipient.ServerVersion)
	}
	own := position.Read(v.servers[v.primary()].Applied).From(recipient.ServerUUID)
	if lacks := own.Minus(position.Read(donor.Applied)); lacks.IsMySQL() {
		return "has not applied " + position.Text(lacks) + ", which the recipient wrote"
	}
	return ""
}

// backupSource checks the named server of a full backup, or chooses a server.
func (v view) backupSource(named string) (string, error) {
	if err := stops.Settled(v.group, stops.Backup); err != nil {
		return "", err
	}
	return v.source("be backed up", named, "", func(_ string, s server) string {
		if !s.Tasks.CanBackup {
			return "has an agent without a backup storage (see `zeroctl backup enable`)"
		}
		return ""
	})
}

// source returns the best server to copy. A backup has no recipient.
// unable says why a server cannot serve this kind of task, or returns "".
func (v view) source(job, named, recipient string, unable func(address string, s server) string) (string, error) {
	candidates := v.group.Datasources
	if named != "" {
		if !slices.Contains(candidates, named) {
			return "", api.Errorf(api.KeyMissing, "host group %s has no server %q, only %s", v.group.Name, named, strings.Join(candidates, ", "))
		}
		candidates = []string{named}
	}
	var sound, objections []string
	for _, address := range candidates {
		if why := v.objection(address, unable); why != "" {
			objections = append(objections, why)
			continue
		}
		sound = append(sound, address)
	}
	if len(sound) == 0 {
		return "", refused("found no server that can %s: %s", job, strings.Join(objections, "; "))
	}
	return slices.MinFunc(sound, func(a, b string) int {
		return cmp.Or(eligibility.CompareDrawbacks(v.asDonor(a), v.asDonor(b)),
			cmp.Compare(v.distance(a, recipient), v.distance(b, recipient)), cmp.Compare(v.servers[a].LagMS, v.servers[b].LagMS))
	}), nil
}

// objection names a server with the reason why it must not be copied now, or returns "".
func (v view) objection(address string, unable func(address string, s server) string) string {
	s := v.servers[address]
	if why := cmp.Or(unable(address, s), v.busy(address)); why != "" && s.fresh { // the table bars a silent one
		return address + " " + why
	}
	switch bar := v.asDonor(address).Bar(); {
	case bar.Condition == eligibility.Filtered: // these words have the remedy
		return address + " " + fit.Filtered(s.Clients.Filters)
	case bar.Holds():
		return address + ": " + bar.Text
	}
	return ""
}

// busy says what would be in the way of a copy, or returns "".
func (v view) busy(address string) string {
	switch jobs := v.stops().InTheWay(stops.Backup, address); { // a donor does the work of a backup
	case slices.ContainsFunc(jobs, func(j stops.Job) bool { return j.Work == stops.Clone }):
		return "is being rebuilt"
	case slices.ContainsFunc(jobs, func(j stops.Job) bool { return j.Work == stops.Backup }):
		return "is being backed up"
	case v.servers[address].commitsStuck() && !v.closing:
		return "has commits that wait for a replica and would block the copy (`zeroctl clone start --hold-writes` ends them)"
	}
	return ""
}

// distance orders equally sound donors of a recipient, the best first.
func (v view) distance(donor, recipient string) int {
	const near, far, tried = 0, 1, 2
	zone, recent := v.servers[recipient].Zone, v.recent(recipient)
	switch {
	case len(recent) > 0 && recent[0].Donor == donor: // the donor may be why another clone is needed
		return tried
	case zone != "" && v.servers[donor].Zone != zone:
		return far
	}
	return near
}
