package health

import (
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sites"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/tuning"
)

// alignPatience lets an operator make a change at both sites.
const alignPatience = 10 * time.Minute

// checkStandbyClients reports what applications would miss at a standby, while the main site can still be asked.
func (r *Reporter) checkStandbyClients(state *fsm.State, g *fsm.HostGroup, out *report) {
	lasted := r.lasted(finding.ReplicaDiffers, g)
	out.add(standbyDiffers(g, r.SiteDifferences(state, g), lasted)...)
}

// standbyDiffers stays a note for settings that would not refuse a switchover, because a standby may be smaller on purpose.
func standbyDiffers(g *fsm.HostGroup, d sites.Differences, lasted time.Duration) []api.Finding {
	lines := d.Lines()
	if len(lines) == 0 {
		return nil
	}
	f := finding.ReplicaDiffers.About(g.Name, "host group %s would serve applications otherwise than its main site: %s", g.Name, strings.Join(lines, "; "))
	if len(d.Entries) > 0 {
		f = f.With(finding.Zeroctl("site", "follow", g.Name))
	}
	harms, values := len(d.Entries)+len(d.ByHand) > 0, map[string]string{}
	var inFiles []string
	for _, s := range d.Settings {
		harms = harms || s.Refuses
		if name, _ := tuning.Name(s.Name); tuning.Check(g.Flavor, name, s.Primary) == nil {
			values[name] = s.Primary
		} else {
			inFiles = append(inFiles, s.Name)
		}
	}
	if len(values) > 0 {
		f = f.With(finding.Zeroctl(append([]string{"group", "set", g.Name}, tuning.Pairs(values)...)...))
	}
	f = f.Advise("Give this site the main site's values.%s%s", when(len(d.ByHand) > 0, " Complete the users with `zeroctl config edit`."),
		when(len(inFiles) > 0, " Change these on each server: "+strings.Join(inFiles, ", ")+"."))
	return []api.Finding{noteUntil(f, harms && lasted >= alignPatience)}
}
