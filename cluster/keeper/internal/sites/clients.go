package sites

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/internal/site"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/fit"
)

const (
	entryKey  = "an entry"
	secondKey = "a second password"
	maxNamed  = 10 // users in a message
)

// clients is what applications meet at a site, and replication does not carry to the other.
type clients struct {
	Settings map[string]string   `json:"settings,omitempty"` // of the primary
	Users    map[string][]string `json:"users,omitempty"`    // sorted names, by a key that their entries have

	unlisted bool // the servers' accounts log in without an entry
}

func (s *Sites) clients(state *fsm.State, g *fsm.HostGroup) (clients, error) {
	c := clients{Users: map[string][]string{}}
	if view := s.primary(g).Clients; view != nil {
		c.Settings = view.Settings
	}
	live := state.LiveConfig(g.Cluster)
	if live == nil {
		return c, nil
	}
	parsed, err := conf.Parse(live.Content, conf.Options{Dev: true})
	if err != nil {
		return c, refused("the configuration of cluster %s cannot be read: %v", g.Cluster, err)
	}
	group, known := parsed.HostGroup(g.Name)
	c.unlisted = known && group.ServerAccounts
	for _, u := range parsed.Users {
		for key, set := range map[string]bool{
			entryKey: true, secondKey: u.SecondPassword != "", "backend_user": u.Mapped, "networks": u.Networks != "",
			"require_tls": u.RequireTLS, "replay": u.Replay, "read_split": u.ReadSplit, "read_binlog": u.ReadBinlog,
		} {
			if set && u.HostGroup == g.Name && !site.IsUser(u.Name) {
				c.Users[key] = append(c.Users[key], u.Name)
			}
		}
	}
	for _, names := range c.Users {
		slices.Sort(names)
	}
	return c, nil
}

// lacking names the users that have a key only at the main site.
func (c clients) lacking(main clients, key string) string {
	names := slices.DeleteFunc(slices.Clone(main.Users[key]), func(name string) bool {
		_, has := slices.BinarySearch(c.Users[key], name)
		return has
	})
	if len(names) > maxNamed {
		names = append(names[:maxNamed], "…")
	}
	return strings.Join(names, ", ")
}

// differences says what changes for applications that move here.
func (c clients) differences(main clients) (lines []string) {
	for _, d := range fit.Compare(&api.ClientView{Settings: main.Settings}, &api.ClientView{Settings: c.Settings}) {
		lines = append(lines, fmt.Sprintf("%s is %q here and %q at the other site, so %s", d.Name, d.Candidate, d.Primary, d.Effect))
	}
	for _, key := range slices.Sorted(maps.Keys(main.Users)) {
		if names := c.lacking(main, key); names != "" && (key != entryKey || !c.unlisted) {
			lines = append(lines, fmt.Sprintf("these users have %s only in the other site's configuration: %s", key, names))
		}
	}
	return lines
}

// checkPasswords refuses a move in the middle of a password's change, because only the main site's proxies know the new one.
func (c clients) checkPasswords(main clients) error {
	if names := c.lacking(main, secondKey); names != "" {
		return refused("this site would refuse the new password of %s: first run `zeroctl user password NAME --finish` at the other site, "+
			"or configure both passwords here too", names)
	}
	return nil
}
