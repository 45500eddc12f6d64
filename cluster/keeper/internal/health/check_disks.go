package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	maxVolumes = 16 // of one daemon
	enlarge    = "Free space on the volume, or make it larger."
)

// volumesOf returns the reported volumes, each name once.
func volumesOf(d *api.Disks) (list []api.Volume) {
	if d == nil {
		return nil
	}
	for _, v := range d.Volumes[:min(len(d.Volumes), maxVolumes)] {
		if !slices.ContainsFunc(list, func(other api.Volume) bool { return other.Name == v.Name }) {
			list = append(list, v)
		}
	}
	return list
}

// checkDisks reports the volumes that their daemons find short of space. These findings share their kinds with those of a
// volume that takes no writes, so that one finding grows more severe. Switches read only the rehearsal's own.
func (r *Reporter) checkDisks(state *fsm.State, out *report) {
	ofServers := map[string]bool{}
	for _, g := range state.Groups() {
		for _, address := range g.Datasources {
			beat := r.Presence.Agent(address)
			for _, v := range volumesOf(beat.Disks) {
				ofServers[v.ID] = v.ID != ""
				if v.Severity != "" && beat.Fresh() {
					f := located(g, address, finding.Bound([]api.Finding{serverVolume(g, v, beat.Disks.Hold)}))[0]
					f.Group = g.Name
					out.add(f)
				}
			}
		}
	}
	keepers := r.Rehearsal.Disks()
	for _, name := range slices.Sorted(maps.Keys(keepers)) {
		for _, v := range keepers[name].Volumes {
			if v.Severity != "" && !ofServers[v.ID] { // an agent knows better what fills a shared volume
				f := finding.KeeperDisk.About(name, "keeper %s: the volume of %s is %s", name, v.Path, fill(v)).Advise(enlarge)
				f.Severity = v.Severity
				out.add(f)
			}
		}
	}
}

func serverVolume(g *fsm.HostGroup, v api.Volume, hold *api.LogHold) api.Finding {
	f := finding.ServerDisk.New("the volume of %s is %s", v.Path, fill(v)).Advise(enlarge)
	f.Severity = v.Severity
	if contents := v.Contents.String(); contents != "" {
		f.Text += " (" + contents + ")"
	}
	// Nobody should give up a server for logs that hardly matter.
	if v.Contents.BinaryLogs <= v.UsedBytes/100 {
		return f
	}
	switch {
	case g.Settings.Edition < fleet.PurgesForSpaceEdition:
		return f.Advise(enlarge + " `zeroctl config edition` prints a command with --raise, after which zero purges the binary logs that all servers and the archive have.")
	case hold == nil:
		return f
	}
	why, remedy := holder(g, *hold)
	f.Text += fmt.Sprintf("; %s stay, because %s", api.VolumeContents{BinaryLogs: cmp.Or(hold.Bytes, v.Contents.BinaryLogs)}, why)
	return f.Advise("%s Or make the volume larger.", remedy)
}

// holder says who keeps binary logs, and what frees them. The commands give something up, so they are only in the remedy's text.
func holder(g *fsm.HostGroup, hold api.LogHold) (why, remedy string) {
	switch hold.By {
	case api.HeldByServers:
		return holdingServers(g, hold.Servers)
	case api.HeldByArchive:
		return "the archive lacks them: " + hold.Why,
			fmt.Sprintf("Fix the archive, and zero purges the logs. `%s` frees them too, but ends the backups.", finding.Zeroctl("backup", "disable", g.Name).Shell)
	case api.HeldByRequests:
		return "no requested backup has them", "Call FlushAndBackupBinlog on its agent, and zero purges the logs."
	case api.HeldByReader:
		return "a connected reader, such as a change feed, has not finished " + hold.Why,
			"Let the reader catch up, or stop it, after which it needs a new snapshot. `SHOW PROCESSLIST` lists it as Binlog Dump, and `KILL` ends it."
	}
	return "the purge failed: " + hold.Why, "Fix that error, and zero purges the logs."
}

func holdingServers(g *fsm.HostGroup, servers []api.BinlogNeed) (why, remedy string) {
	var reasons, commands []string
	for _, s := range servers {
		switch {
		case !slices.Contains(g.Datasources, s.Address):
			reasons = append(reasons, "a server has only just left the group")
			continue
		case s.Unknown != "":
			reasons = append(reasons, fmt.Sprintf("%s may need them (%s)", datasource(g, s.Address), s.Unknown))
		default:
			reasons = append(reasons, datasource(g, s.Address)+" has not applied them")
		}
		if s.Address != g.Primary() {
			commands = append(commands, "`"+finding.Zeroctl("server", "remove", s.Address).Shell+"`")
		}
	}
	why = strings.Join(reasons, ", and ")
	if len(commands) < len(servers) { // the primary is down, or this server has errant transactions
		return why, "Fix the group's other findings, and zero purges the logs."
	}
	return why, "zero purges the logs once every server has caught up. To give a server up instead, run " + strings.Join(commands, " and ") + "."
}

// fill says how full a volume is.
func fill(v api.Volume) string {
	text := fmt.Sprintf("%.0f %% full, with %s free", 100*v.Share(), clip.Size(uint64(v.FreeBytes)))
	if v.InodeShare() > v.Share() {
		text += fmt.Sprintf(", and uses %.0f %% of its inodes", 100*v.InodeShare())
	}
	if v.FullInS > 0 {
		text += ", and will be full in " + v.FullIn()
	}
	return text
}
