package tasks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/verdict"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// maxLag is the lag above which the primary is a better source than a replica.
const maxLag = time.Minute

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
	if err := v.settled(); err != nil {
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
			return "", api.Errorf(api.KeyMissing, "host group %s has no datasource %q, only %s", v.group.Name, named, strings.Join(candidates, ", "))
		}
		candidates = []string{named}
	}
	var sound, objections []string
	for _, address := range candidates {
		why := "has a silent agent"
		if s := v.servers[address]; s.fresh {
			why = cmp.Or(unable(address, s), v.unsound(address))
		}
		if why != "" {
			objections = append(objections, address+" "+why)
			continue
		}
		sound = append(sound, address)
	}
	if len(sound) == 0 {
		return "", refused("found no server that can %s: %s", job, strings.Join(objections, "; "))
	}
	return slices.MinFunc(sound, func(a, b string) int {
		return cmp.Or(cmp.Compare(v.rank(a, recipient), v.rank(b, recipient)), cmp.Compare(v.servers[a].LagMS, v.servers[b].LagMS))
	}), nil
}

// unsound says why a server's data must not be copied now, or returns "".
func (v view) unsound(address string) string {
	switch s := v.servers[address]; {
	case s.Empty: // R42
		return "is empty"
	case !s.alive():
		return "does not answer"
	case v.running(address, api.TaskClone) != "":
		return "is being rebuilt"
	case v.running(address, api.TaskBackup) != "":
		return "is being backed up"
	case s.commitsStuck() && !v.closing:
		return "has commits that wait for a replica and would block the copy (`zeroctl clone start --hold-writes` ends them)"
	case address == v.primary() && s.Restart != nil: // R29
		return "was restarted, and may lack what its replicas have"
	case address == v.primary():
		return ""
	case s.apart == fsm.ApartHandsOff:
		return "is out of zero's hands"
	case s.apart == fsm.ApartAbandoned: // R31
		return "has the history that a rewind gave up"
	case s.apart == fsm.ApartObserver && s.DelayS > 0:
		return "is a delayed observer"
	case v.verdict(address).Any() != "":
		return v.verdict(address).Any()
	case s.Unfit != "" || s.Tasks.Rebuild != "":
		return fmt.Sprintf("is unfit (%s)", cmp.Or(s.Tasks.Rebuild, s.Unfit))
	case v.group.Replica(address) != fsm.ReplicaMember && s.apart == "" || !s.Receiving || s.Source != v.primary() || s.LagMS < 0:
		return "does not follow the primary"
	}
	return ""
}

// rank orders sound servers, best first. A healthy replica spares the primary the load.
func (v view) rank(address, recipient string) int {
	const near, far, tried, primary, doubtful, dissenting = 0, 1, 2, 3, 4, 5
	zone, recent := v.servers[recipient].Zone, v.recent(recipient)
	switch s := v.servers[address]; {
	case address == v.primary():
		return primary
	case v.dissent(address) != "", s.Clients != nil && len(s.Clients.Damaged) > 0:
		return dissenting
	case s.Alarm != "" || s.DelayS > 0 || s.LagMS > maxLag.Milliseconds() || s.wroteLocally() || v.lacksWritesOf(s):
		return doubtful
	case len(recent) > 0 && recent[0].Donor == address: // the donor may be why another clone is needed
		return tried
	case zone != "" && s.Zone != zone:
		return far
	}
	return near
}

func (v view) dissent(address string) string {
	return verdict.Dissent(v.compared, v.primary(), address)
}

// wroteLocally reports whether a domain of a replica's binary log ends with a write that was not replicated. An unreadable
// position counts as such a write.
func (s server) wroteLocally() bool {
	logged, err := gtid.Parse(s.Position)
	applied, errApplied := gtid.Parse(s.Applied)
	replicated := func(id gtid.ID) bool { return applied.Last(id.Domain) == id }
	return err != nil || errApplied != nil || !logged.From(s.ServerID).Drop(replicated).Empty()
}

// lacksWritesOf is wroteLocally for MySQL, which counts a server's own writes as applied. Only the primary's set shows them.
func (v view) lacksWritesOf(s server) bool {
	return v.group.IsMySQL() && !position.Read(v.servers[v.primary()].Position).Covers(position.Read(s.Position).From(s.ServerUUID))
}
