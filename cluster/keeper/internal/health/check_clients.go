package health

import (
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/fit"
)

// checkReach reports the proxies that cannot reach a running server.
func (r *Reporter) checkReach(state *fsm.State, g *fsm.HostGroup, out *report) {
	for _, address := range g.Datasources {
		if beat := r.Presence.Agent(address); !beat.Answers() || pluginClones(beat) {
			continue // already reported as a server or agent problem
		}
		unreached := r.Survey.UnreachedBy(state, g, address)
		if who, why := display.Names(unreached); who != "" && r.Presence.Agent(address).JustStarted() {
			out.add(located(g, address, []api.Finding{notRetried(who)})...)
		} else if who != "" {
			f := finding.ProbeRefused.About(address, "%s: the probes of proxies cannot log in from %s: %s", datasource(g, address), who, why)
			f.Peers = slices.Sorted(maps.Keys(unreached))
			if strings.Contains(why, "require_secure_transport") { // error 3159 names the variable
				f = f.Advise("Run `zeroctl group encrypt`, set `tls: true` for the host group, or turn require_secure_transport off on the server.")
			}
			if strings.Contains(why, "max_user_connections") { // so do errors 1203 and 1226
				f = f.Advise("The probe account has used up max_user_connections. Give it a limit of its own on this server, with sql_log_bin=0: " +
					"`ALTER USER … WITH MAX_USER_CONNECTIONS 100000`. An agent with --dba-user does that for a zero_probe that has none.")
			}
			out.add(f)
			if address == g.Primary() && r.Survey.CutOff(state, g) {
				out.add(finding.PrimaryCutOff.About(g.Name, "host group %s: no proxy gets through to its primary, which lives, so nobody can write", g.Name).
					With(failOver(g, "no proxy reaches the primary")))
			}
		}
	}
}

// checkFit reports the replicas whose differences would block a planned switch.
func (r *Reporter) checkFit(state *fsm.State, g *fsm.HostGroup, out *report) {
	if g.OpenSwitch != "" {
		return
	}
	primary := g.Primary()
	for _, address := range g.Datasources {
		if address == primary || r.Presence.Agent(address).FellSilent() {
			continue
		}
		if misfit := r.Survey.Misfit(state, g, address); misfit != "" {
			differences, how := r.Survey.Differences(state, g, address), "it differs from the primary in"
			if slices.ContainsFunc(differences, func(d api.Difference) bool { return d.Refuses && d.Primary == d.Candidate }) {
				how = "it would lack data or fail clients, even where the primary is set alike, because of"
			}
			f := finding.ReplicaDiffers.About(address, "%s is not fit for clients, so no switchover goes to it: %s %s",
				datasource(g, address), how, misfit)
			if refusing := fit.Refusing(differences); len(refusing) > 0 && !slices.ContainsFunc(refusing, func(d api.Difference) bool { return !fit.Rolls(d) }) {
				f = f.Advise("If you are changing such a setting in my.cnf, do so on every server, and run `zeroctl group restart %s --accept-differences`. "+
					"Otherwise correct the differences that `zeroctl group show` lists, also in my.cnf.", g.Name)
			}
			f, differences = alignByGroup(f, g.Name, r.Presence.Agent(primary).Settings, r.Presence.Agent(address).Settings, differences)
			out.add(align(f, address, differences))
		}
	}
}

// checkPasswords reports the secrets of a host group and of its users that proxies cannot read.
func (r *Reporter) checkPasswords(state *fsm.State, g *fsm.HostGroup, out *report) {
	locked := map[string]map[string]string{} // reasons by user and proxy
	unread := map[string]string{}
	more := 0
	for _, p := range r.Voters.Active(state, g.Cluster) {
		beat := r.Presence.Proxy(p)
		users := beat.Probes[g.Name].Users
		if users == nil || beat.Silent {
			continue
		}
		for user, why := range users.Locked {
			if locked[user] == nil {
				locked[user] = map[string]string{}
			}
			locked[user][p.ID] = why
		}
		more = max(more, users.MoreLocked)
		if users.Unread != "" {
			unread[p.ID] = users.Unread
		}
	}
	for _, user := range slices.Sorted(maps.Keys(locked)) {
		who, why := display.Names(locked[user])
		out.add(finding.UserLockedOut.About(g.Name, "user %s of host group %s is locked out on %s: %s", user, g.Name, who, why))
	}
	if more > 0 {
		out.add(finding.UserLockedOut.About(g.Name, "host group %s has %d more users whose password is unreadable: the proxies' logs name them", g.Name, more))
	}
	if who, why := display.Names(unread); who != "" {
		out.add(finding.SecretUnreadable.About(g.Name,
			"host group %s: its password or CA is unreadable on %s, which would serve nobody after a restart: %s", g.Name, who, why))
	}
}
