package sites

import (
	"context"
	"maps"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/site/userkeys"
)

const compareEvery = 10 * time.Second

// clients is what applications meet at a site, and replication does not carry to the other.
type clients struct {
	Settings  map[string]string `json:"settings,omitempty"` // of the primary
	Users     []entry           `json:"users,omitempty"`
	Unlisted  bool              `json:"unlisted,omitempty"`  // the servers' accounts log in without an entry
	Addresses bool              `json:"addresses,omitempty"` // the servers see the clients' addresses
	Known     bool              `json:"known,omitempty"`     // Users is complete; false also from an older site

	foreign map[string]bool // the users of other groups
	shared  bool            // another group's accounts log in without an entry

	configured map[string]string // the group's settings
	followed   site.Followed
	follows    bool // its edition is followsEdition or later
}

type entry struct {
	site.Entry
	Mapped bool `json:"mapped,omitempty"`
	Second bool `json:"second,omitempty"` // it has a second password
}

func (s *Sites) clients(state *fsm.State, g *fsm.HostGroup) (clients, error) {
	c := clients{foreign: map[string]bool{}}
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
	for _, group := range parsed.HostGroups {
		c.Unlisted = c.Unlisted || group.ServerAccounts && group.Name == g.Name
		c.shared = c.shared || group.ServerAccounts && group.Name != g.Name
		if group.Name == g.Name {
			c.configured, c.Addresses = group.Settings, group.ClientAddress
		}
	}
	c.Known = true
	c.followed, c.follows = site.FollowedIn(string(live.Content), g.Name), parsed.Edition >= followsEdition
	var last *entry // if it has names
	for _, u := range parsed.Users {
		e := entry{site.Entry{Names: []string{u.Name}, Keys: userkeys.Of(u)}, u.Mapped, u.SecondPassword != ""}
		switch {
		case u.HostGroup != g.Name:
			c.foreign[u.Name] = true
		case site.IsUser(u.Name):
		case u.Listed && last != nil && last.Mapped == e.Mapped && last.Second == e.Second && maps.Equal(last.Keys, e.Keys):
			last.Names = append(last.Names, u.Name)
		default:
			c.Users, last = append(c.Users, e), nil
			if u.Listed {
				last = &c.Users[len(c.Users)-1]
			}
		}
	}
	return c, nil
}

// comparison is a standby's last look at the clients of both sites.
type comparison struct {
	Differences
	main   clients // as last heard, so that it outlasts the main site
	at     time.Time
	config string // digest of this site's
	epoch  uint64
}

func configOf(state *fsm.State, g *fsm.HostGroup) string {
	if live := state.LiveConfig(g.Cluster); live != nil {
		return live.Digest
	}
	return ""
}

func followsPeer(g *fsm.HostGroup) bool {
	return g.Site.Role == fsm.SiteStandby && g.Site.Paired() && !g.AwaitsCopy()
}

func (c comparison) holds(state *fsm.State, g *fsm.HostGroup) bool {
	return followsPeer(g) && c.epoch == g.Site.Epoch && c.config == configOf(state, g)
}

// watchClients keeps a standby's comparison new.
func (s *Sites) watchClients(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	last := s.recall(g.Name).compared
	if !followsPeer(g) || last.holds(state, g) && time.Since(last.at) < compareEvery {
		return time.Second, nil
	}
	var main clients
	r, unheard := s.ask(ctx, state, g, question{Name: callClients})
	if unheard == nil && r.Report.Role == api.SiteMain {
		unheard = r.result(&main)
	}
	if unheard != nil && last.epoch == g.Site.Epoch {
		main = last.main
	}
	here, err := s.clients(state, g)
	if err != nil {
		return compareEvery, err
	}
	next := comparison{here.differences(main, false), main, time.Now(), configOf(state, g), g.Site.Epoch}
	s.remember(g.Name, func(m *memory) { m.compared = next })
	if has(unheard, api.NetConnect) { // the link logs that
		unheard = nil
	}
	return time.Second, unheard
}

// Differences returns what a standby's leader has last found. It is empty while that is unknown.
func (s *Sites) Differences(state *fsm.State, g *fsm.HostGroup) Differences {
	if c := s.recall(g.Name).compared; c.holds(state, g) {
		return c.Differences
	}
	return Differences{}
}
