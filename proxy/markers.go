package proxy

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/site"
)

// markerFindings reports what the test logins to a group's primary have shown about the markers.
func markerFindings(cluster, group, primary string, attempts map[userLogin]attempt) (list []api.Finding) {
	unprepared, replaying := map[markers.Problem][]string{}, map[string]bool{}
	for l, a := range attempts {
		if l.address == primary && a.replay {
			replaying[l.user] = true
			if a.markers != "" {
				unprepared[a.markers] = append(unprepared[a.markers], l.name)
			}
		}
	}
	for _, problem := range slices.Sorted(maps.Keys(unprepared)) {
		f := finding.ReplayUnprepared.New("in host group %s, a failover can give errors to %s despite replay, because %s", group, someUsers(unprepared[problem]), problem)
		if problem == markers.Full {
			f.Remedy = "Find out why proxies restart so often. Their rows are free after a day."
		} else {
			f = f.With(finding.Zeroctl("user", "replay", "--cluster", cluster))
		}
		list = append(list, f)
	}
	var writers []string
	for l, a := range attempts {
		others := len(replaying) > 1 || len(replaying) == 1 && !replaying[l.user]
		// The second site's account needs TRIGGER for a dump, and no application has it.
		if others && l.address == primary && !site.IsUser(l.user) && writesOthers(a.grants, l.user) {
			writers = append(writers, l.name)
		}
	}
	if len(writers) > 0 {
		list = append(list, finding.MarkersExposed.New("in host group %s, %s may change the markers of other users", group, someUsers(writers)))
	}
	return list
}

func someUsers(names []string) string {
	if len(names) == 1 {
		return "user " + names[0]
	}
	return fmt.Sprintf("user %s and %d more", slices.Min(names), len(names)-1)
}

// writesOthers reports whether an account may change a table of markers besides its own.
func writesOthers(grants mysql.Grants, account string) bool {
	for g := range grants {
		privilege, _, _ := strings.Cut(g.Privilege, " (")
		on := strings.ReplaceAll(g.On, "`", "")
		if !slices.Contains([]string{"ALL PRIVILEGES", "INSERT", "UPDATE", "DELETE", "DROP", "ALTER", "TRIGGER"}, privilege) ||
			on == markers.Table(account) || grants[mysql.Grant{Privilege: "REVOKE " + privilege, On: "`" + markers.Database + "`.*"}] {
			continue
		}
		database, _, _ := strings.Cut(on, ".")
		if database == "*" || markers.MatchesDatabase(database) {
			return true
		}
	}
	return false
}
