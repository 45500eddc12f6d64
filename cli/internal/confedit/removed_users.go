package confedit

import (
	"slices"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/site/userkeys"
)

// DismissUser is RemoveUser, except that it gives no client more than it had. With server_accounts, the name goes to the host
// group's entry of removed users. An entry that has neither a password nor a limit just goes, because its account logs in
// with or without it.
func DismissUser(name string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		u, known := c.User(name)
		if !known || u.Removed() {
			return nil
		}
		d.removeUser(name)
		if g, _ := c.HostGroup(u.HostGroup); g.ServerAccounts && (!u.ServerOwned || u.Networks != "" || u.RequireTLS) {
			d.addRemoved(c, name, u.HostGroup)
		}
		return nil
	})
}

// addRemoved puts all removed users of a host group into one entry, because the number of entries is limited.
func (d *document) addRemoved(c *conf.Config, name, group string) {
	i := slices.IndexFunc(c.Users, func(u conf.User) bool { return u.Removed() && u.Listed && u.ServerOwned && u.HostGroup == group })
	if i < 0 {
		d.add(path{"users"}, entryLines([]string{name}, conf.User{HostGroup: group, Listed: true}, site.Keys{userkeys.Networks: conf.NoNetwork})...)
		return
	}
	for _, at := range d.usersWith("names", c.Users[i].Name) {
		way := d.find(at.to("names"))
		d.set(at.to("names"), namesValue(append(d.words(way[len(way)-1].value), name)))
	}
}

// ForgetRemoved undoes what DismissUser has left of a user.
func ForgetRemoved(name string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		if u, known := c.User(name); known && u.Removed() {
			d.removeUser(name)
		}
		return nil
	})
}
