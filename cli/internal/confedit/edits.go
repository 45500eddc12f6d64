package confedit

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
)

// Edit returns a changed, valid configuration, or the same text if the change was made already.
type Edit func(text string) (string, error)

func edit(change func(*document, *conf.Config) error) Edit {
	return func(text string) (string, error) {
		c, err := conf.Parse([]byte(text), conf.Options{Dev: true})
		if err != nil {
			return "", fmt.Errorf("this zeroctl cannot read the configuration, and may need an upgrade: %w", err)
		}
		lines := linesOf(text)
		d := &document{lines: slices.Clone(lines)}
		switch err := change(d, c); {
		case err != nil:
			return "", err
		case d.err != nil:
			return "", fmt.Errorf("zeroctl cannot edit this layout, so change the text of `zeroctl config show` and push it: %w", d.err)
		case slices.Equal(d.lines, lines):
			return text, nil
		}
		next := d.text(text)
		if _, err := conf.Parse([]byte(next), conf.Options{Dev: true}); err != nil {
			return "", fmt.Errorf("the change would give an invalid configuration: %w", err)
		}
		return next, nil
	}
}

func linesOf(text string) []string {
	return strings.Split(strings.TrimSuffix(strings.ReplaceAll(conf.TrimBOM(text), "\r\n", "\n"), "\n"), "\n")
}

// text ends the lines as the original text does.
func (d *document) text(original string) string {
	end := "\n"
	if strings.Contains(original, "\r\n") {
		end = "\r\n"
	}
	return strings.Join(d.lines, end) + end
}

func groupAt(i int) path { return path{"host_groups"}.to(i) }

func editGroup(name string, change func(*document, *conf.HostGroup, path) error) Edit {
	return edit(func(d *document, c *conf.Config) error {
		i := slices.IndexFunc(c.HostGroups, func(g conf.HostGroup) bool { return g.Name == name })
		if i < 0 {
			return fmt.Errorf("cluster %s has no host group %q: `zeroctl group list` shows them", c.Name, name)
		}
		return change(d, &c.HostGroups[i], groupAt(i))
	})
}

// canonical spells an address as a parsed configuration does. It drops a read server's weight, and keeps what is no address.
func canonical(address string) string {
	bare, _, _ := strings.Cut(address, "@")
	if d, err := conf.ParseDatasource(strings.TrimSpace(bare)); err == nil {
		return d.Address
	}
	return address
}

func checkAddress(address string) error {
	if _, err := conf.ParseDatasource(address); err != nil {
		return fmt.Errorf("the address %q: %w", address, err)
	}
	return nil
}

// Group is a new host group.
type Group struct {
	Name    string
	Flavor  string   // empty: mariadb
	Servers []string // the primary first
}

// AddGroup adds a host group. One that exists must have the flavour and those servers, and may have more.
func AddGroup(g Group) Edit {
	return edit(func(d *document, c *conf.Config) error {
		old, exists := c.HostGroup(g.Name)
		for _, address := range g.Servers {
			if err := checkAddress(address); err != nil {
				return err
			}
			if exists && (old.IndexOf(canonical(address)) < 0 || (old.Flavor == "mysql") != (g.Flavor == "mysql")) {
				return fmt.Errorf("host group %s exists, with other servers or another flavour: choose another name, or use `zeroctl server add`", g.Name)
			}
		}
		lines := []string{"- name: " + quote(g.Name), "  write: " + quote(strings.Join(g.Servers, ", "))}
		if g.Flavor != "" && g.Flavor != "mariadb" { // older proxies do not know the key
			lines = append(lines, "  flavor: "+quote(g.Flavor))
		}
		if !exists {
			d.add(path{"host_groups"}, lines...)
		}
		return nil
	})
}

// RemoveGroup removes a host group and its users.
func RemoveGroup(name string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		i := slices.IndexFunc(c.HostGroups, func(g conf.HostGroup) bool { return g.Name == name })
		switch {
		case i < 0:
			return nil
		case len(c.HostGroups) == 1:
			return errors.New("a cluster keeps its last host group: `zeroctl leave` gives each host back")
		}
		for _, user := range slices.Backward(d.usersWith("host_group", name)) {
			d.set(user, "")
		}
		d.dropCandidates(path{"switch"}, func(word string) bool { return c.HostGroups[i].IndexOf(canonical(word)) >= 0 })
		d.set(groupAt(i), "")
		return nil
	})
}

// dropCandidates leaves an empty list in place, because a group's own list replaces the global one.
func (d *document) dropCandidates(section path, matches func(string) bool) {
	for _, key := range []string{"prefer", "never"} {
		if d.drop(section.to(key), matches) {
			d.set(section.to(key), "[]")
		}
	}
}

// SetGroup sets a key of a host group to a value in YAML. The empty value removes the key.
func SetGroup(group, key, value string) Edit {
	return editGroup(group, func(d *document, _ *conf.HostGroup, at path) error {
		d.set(at.to(key), value)
		return nil
	})
}

// SetGroupSwitch is SetGroup for the group's own switch section.
func SetGroupSwitch(group, key, value string) Edit {
	return editGroup(group, func(d *document, _ *conf.HostGroup, at path) error {
		d.set(at.to("switch").to(key), value)
		return nil
	})
}

// AddServer appends a server to a host group. An observer stays one.
func AddServer(group, address string, observer bool) Edit {
	return editGroup(group, func(d *document, g *conf.HostGroup, at path) error {
		if err := checkAddress(address); err != nil {
			return err
		}
		if g.IndexOf(canonical(address)) < 0 {
			d.extend(at.to("write"), address)
		}
		if observer && !slices.Contains(g.Observers, canonical(address)) {
			d.extend(at.to("observers"), address)
		}
		return nil
	})
}

// AddReadServer lets a server of a host group serve reads. One that does keeps its weight.
func AddReadServer(group, address string, weight int) Edit {
	return editGroup(group, func(d *document, g *conf.HostGroup, at path) error {
		if !slices.ContainsFunc(g.Read, func(r conf.ReadSource) bool { return r.Address == canonical(address) }) {
			d.extend(at.to("read"), strings.TrimSuffix(fmt.Sprintf("%s@%d", address, weight), "@1"))
		}
		return nil
	})
}

// RemoveServer removes a server from every list that names it.
func RemoveServer(address string) Edit {
	matches := func(word string) bool { return canonical(word) == canonical(address) }
	return edit(func(d *document, c *conf.Config) error {
		for i, g := range c.HostGroups {
			at, index := groupAt(i), g.IndexOf(canonical(address))
			if index < 0 {
				continue
			}
			if d.drop(at.to("write"), matches) {
				return fmt.Errorf("%s is the only server of host group %s: use `zeroctl group remove %[2]s`", address, g.Name)
			}
			for _, key := range []string{"observers", "read"} {
				if d.drop(at.to(key), matches) {
					d.set(at.to(key), "")
				}
			}
			if index == g.ActiveWrite {
				d.set(at.to("active_write"), "")
			} else if index < g.ActiveWrite {
				d.set(at.to("active_write"), strconv.Itoa(g.ActiveWrite-1))
			}
			d.dropCandidates(at.to("switch"), matches)
			d.dropCandidates(path{"switch"}, matches)
		}
		return nil
	})
}

// usersWith returns the entries of users whose key has the value, or lists it.
func (d *document) usersWith(key, value string) (found []path) {
	way := d.find(path{"users"})
	if way == nil {
		return nil
	}
	users, _ := entriesOf(way[1].value)
	for _, user := range users {
		keys, _ := entriesOf(user.value)
		for _, k := range keys {
			if k.name == key && (k.value.GetToken().Value == value || key == "names" && slices.Contains(d.words(k.value), value)) {
				found = append(found, path{"users", user.name})
			}
		}
	}
	return found
}

// AddUser adds a user whose password is a reference. One that exists in that host group stays as it is, unless it is removed.
func AddUser(name, group, password string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		old, exists := c.User(name)
		if exists && old.Removed() {
			d.removeUser(name)
			exists = false
		}
		if !exists && password == "" { // the servers own the account
			d.add(path{"users"}, "- name: "+quote(name), "  host_group: "+quote(group))
		} else if !exists {
			d.add(path{"users"}, "- name: "+quote(name), "  password: "+quote(password), "  host_group: "+quote(group))
		} else if old.HostGroup != group {
			return fmt.Errorf("user %s belongs to host group %s: choose another name, because the name decides a client's group", name, old.HostGroup)
		}
		return nil
	})
}

// SetPasswords sets the references of a user's password and second password, which may be empty.
func SetPasswords(name, first, second string) Edit {
	return edit(func(d *document, _ *conf.Config) error {
		found := d.usersWith("name", name)
		if len(found) == 0 {
			return fmt.Errorf("user %s has no entry of its own in the configuration", name)
		}
		d.set(found[0].to("password"), quote(first))
		if second == "" {
			d.set(found[0].to("second_password"), "")
		} else {
			d.set(found[0].to("second_password"), quote(second))
		}
		return nil
	})
}

// RemoveUser removes a user's entry, or its name from an entry with names.
func RemoveUser(name string) Edit {
	return edit(func(d *document, _ *conf.Config) error {
		d.removeUser(name)
		return nil
	})
}

func (d *document) removeUser(name string) {
	for _, user := range d.usersWith("name", name) {
		d.set(user, "")
	}
	for _, user := range d.usersWith("names", name) {
		if d.drop(user.to("names"), func(word string) bool { return word == name }) {
			d.set(user, "")
		}
	}
}
