package sites

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/site/userkeys"
)

const maxNamed = 10 // users in a message

// Differences are what would change for applications that move to this standby.
type Differences struct {
	Settings []api.Difference
	Entries  []site.Entry // of the main site, which zeroctl can take over
	ByHand   []string     // sentences about the other users

	changes []string // for each user of Entries
	claims  []string // names whose new entry would hide another group's account

	lockouts []string      // those of ByHand that keep clients out
	followed *[]site.Entry // the new site.Followed.Users; nil: unknown
}

func (c clients) byName() map[string]entry {
	users := map[string]entry{}
	for _, e := range c.Users {
		for _, name := range e.Names {
			users[name] = e
		}
	}
	return users
}

// differences ignores the entries that only this site has. When moving, a user keeps networks of which the main site lacks one,
// because the applications may be about to connect from there.
func (c clients) differences(main clients, moving bool) (d Differences) {
	d.Settings = slices.DeleteFunc(fit.Compare(&api.ClientView{Settings: main.Settings}, &api.ClientView{Settings: c.Settings}),
		func(s api.Difference) bool { return s.Primary == s.Candidate })
	if main.Unlisted && !c.Unlisted {
		d.ByHand = append(d.ByHand, "only the main site has server_accounts, so accounts without an entry cannot log in here")
	}
	if main.Addresses && !c.Addresses {
		d.ByHand = append(d.ByHand, "only the main site has client_address, so accounts for single hosts cannot log in here: run `zeroctl setup --client-address`")
	}
	var keeping []string
	last := keysByName(c.followed.Users)
	if c.follows && main.Known {
		d.followed, main.Users = new(main.keyed()), slices.Concat(main.Users, main.removed(c.followed.Users, c.byName()))
	}
	users, left := c.byName(), map[string][]string{}
	for _, want := range main.Users {
		first := len(d.Entries)
		for _, name := range want.Names {
			own, known := users[name]
			if why := c.obstacle(name, known, want.Mapped && !own.Mapped); why != "" {
				left[why] = append(left[why], name)
				continue
			}
			keys := site.Keys{}
			maps.Copy(keys, want.Keys)
			if c.follows && keepOwn(keys, own.Keys, last[name], known) {
				keeping = append(keeping, name)
			} else if !c.follows && moving && hasOwnNetwork(own.Keys, keys) {
				const why = "keep their networks, which differ from the main site's"
				keys[userkeys.Networks], left[why] = own.Keys[userkeys.Networks], append(left[why], name)
			}
			if !known && c.shared { // even an entry without keys chooses the group
				d.claims = append(d.claims, name)
			} else if len(userkeys.Differing(keys, own.Keys)) == 0 {
				continue
			}
			if len(d.Entries) == first || !maps.Equal(d.Entries[len(d.Entries)-1].Keys, keys) {
				d.Entries = append(d.Entries, site.Entry{Keys: keys})
			}
			latest := &d.Entries[len(d.Entries)-1]
			latest.Names, d.changes = append(latest.Names, name), append(d.changes, changeOf(name, own.Keys, keys))
		}
	}
	for _, why := range slices.Sorted(maps.Keys(left)) {
		d.ByHand = append(d.ByHand, "these users "+why+": "+some(left[why]))
	}
	d.lockouts = slices.Clone(d.ByHand)
	if len(keeping) > 0 {
		d.ByHand = append(d.ByHand, "these users keep options that this site has given them, which differ from the main site's: "+some(keeping))
	}
	return d
}

// keepOwn puts back the keys that the operator has changed since they were last taken over, and reports whether there is one.
func keepOwn(wanted, own, last site.Keys, hasEntry bool) (kept bool) {
	for _, key := range userkeys.Differing(own, last) {
		if hasEntry && own[key] != wanted[key] {
			wanted[key], kept = own[key], true
		}
	}
	maps.DeleteFunc(wanted, func(_, value string) bool { return value == "" })
	return kept
}

func keysByName(entries []site.Entry) map[string]site.Keys {
	keys := map[string]site.Keys{}
	for _, e := range entries {
		for _, name := range e.Names {
			keys[name] = e.Keys
		}
	}
	return keys
}

// keyed returns the entries that have keys.
func (c clients) keyed() (entries []site.Entry) {
	for _, e := range c.Users {
		if len(e.Keys) > 0 {
			entries = append(entries, e.Entry)
		}
	}
	return entries
}

// removed returns an entry without keys for each user that has lost its entry at this main site, and has one at the standby.
func (c clients) removed(followed []site.Entry, standby map[string]entry) (entries []entry) {
	present := c.byName()
	for _, name := range slices.Sorted(maps.Keys(keysByName(followed))) {
		if present[name].Names == nil && standby[name].Names != nil {
			entries = append(entries, entry{Entry: site.Entry{Names: []string{name}}})
		}
	}
	return entries
}

// refusal is the error of a planned move, for what would refuse a switchover too.
func (d Differences) refusal(group string) error {
	harmful := Differences{Settings: fit.Refusing(d.Settings), ByHand: d.lockouts}.Lines()
	if len(harmful) == 0 {
		return nil
	}
	return refused("applications would be served otherwise here: %s. `zeroctl site follow %s` takes over what it can; give both sites one value for the rest",
		strings.Join(harmful, "; "), group)
}

// obstacle says why a user's entry cannot be taken over, or returns "".
func (c clients) obstacle(name string, known, unmapped bool) string {
	switch {
	case c.foreign[name]:
		return "belong to another host group here"
	case unmapped:
		return "need an entry with backend_user and its passwords here"
	case !known && !c.Unlisted:
		return "need an entry with a password here"
	}
	return ""
}

func hasOwnNetwork(own, main site.Keys) bool {
	there := listed(main[userkeys.Networks])
	return slices.ContainsFunc(listed(own[userkeys.Networks]), func(network string) bool { return !slices.Contains(there, network) })
}

func changeOf(name string, from, to site.Keys) string {
	keys := userkeys.Differing(to, from)
	for i, key := range keys {
		keys[i] = key + ": " + to[key]
		if to[key] == "" {
			keys[i] = "no " + key
		}
	}
	return name + " (" + cmp.Or(strings.Join(keys, ", "), "host_group") + ")"
}

func some(names []string) string {
	if len(names) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	}
	return strings.Join(names, ", ")
}

// Lines says each difference in a sentence.
func (d Differences) Lines() (lines []string) {
	if len(d.Entries) > 0 {
		lines = append(lines, "users have other options at the main site: "+some(d.changes))
	}
	lines = append(lines, d.ByHand...)
	for _, s := range d.Settings {
		lines = append(lines, fmt.Sprintf("%s is %q here and %q at the other site, so %s", s.Name, s.Candidate, s.Primary, s.Effect))
	}
	return lines
}

// addTo has a plan take over the entries, and warn of the rest.
func (d Differences) addTo(plan *site.Plan) {
	if plan.Users, d.Entries = d.Entries, nil; len(plan.Users) > 0 {
		plan.Steps = slices.Insert(plan.Steps, 0, "copy each user's options from the main site: "+some(d.changes))
	}
	if len(d.claims) > 0 {
		plan.Warnings = append(plan.Warnings, "these names then reach only this host group, even if another has such an account: "+some(d.claims))
	}
	plan.Warnings = append(plan.Warnings, d.Lines()...)
}

// checkPasswords refuses a move in the middle of a password's change, because only the main site's proxies know the new one.
func (c clients) checkPasswords(main clients) error {
	var names []string
	users := c.byName()
	for name, e := range main.byName() {
		if e.Second && !users[name].Second {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		return refused("this site would refuse the new password of %s: first run `zeroctl user password NAME --finish` at the other site, "+
			"or configure both passwords here too", some(sorted(names)))
	}
	return nil
}
