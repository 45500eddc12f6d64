package confedit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/site/userkeys"
)

// TakeEntries gives users of a host group exactly the keys of another site's entries. They keep their passwords, and a new entry has none.
func TakeEntries(group string, entries []site.Entry) Edit {
	return edit(func(d *document, c *conf.Config) error {
		known := map[string]conf.User{}
		for _, u := range c.Users {
			known[u.Name] = u
		}
		var added []string
		for _, e := range entries {
			var missing []string
			stale := map[string]bool{}
			for _, name := range e.Names {
				switch u, exists := known[name]; {
				case !exists:
					missing = append(missing, name)
				case u.HostGroup != group:
					return fmt.Errorf("user %s belongs to host group %s, and a name serves only one group", name, u.HostGroup)
				case len(userkeys.Differing(e.Keys, userkeys.Of(u))) > 0:
					stale[name] = true
				}
			}
			for _, name := range e.Names {
				if stale[name] {
					added = append(added, d.rekey(known[name], e.Keys, stale)...)
				}
			}
			added = append(added, entryLines(missing, conf.User{HostGroup: group, Listed: len(e.Names) > 1}, e.Keys)...)
		}
		if len(added) > 0 {
			d.add(path{"users"}, added...)
		}
		return nil
	})
}

// rekey gives the keys to the stale users in u's entry, and takes them out of stale. If the entry has other users too, the stale
// ones leave it for a new entry, whose lines it returns.
func (d *document) rekey(u conf.User, keys site.Keys, stale map[string]bool) []string {
	for _, at := range append(d.usersWith("name", u.Name), d.usersWith("names", u.Name)...) {
		var taken []string
		whole := !u.Listed || d.drop(at.to("names"), func(name string) bool {
			if stale[name] {
				taken = append(taken, name)
			}
			return stale[name]
		})
		for _, name := range taken {
			delete(stale, name)
		}
		if !whole {
			slices.Sort(taken)
			return entryLines(slices.Compact(taken), u, keys)
		}
		for _, key := range userkeys.Differing(keys, userkeys.Of(u)) {
			d.set(at.to(key), keyValue(keys[key]))
		}
	}
	return nil
}

// entryLines spells an entry for users who log in as like does.
func entryLines(names []string, like conf.User, keys site.Keys) []string {
	if len(names) == 0 {
		return nil
	}
	lines := []string{"- name: " + quote(names[0]), "  host_group: " + quote(like.HostGroup)}
	if like.Listed {
		lines[0] = "- names: " + namesValue(names)
	}
	add := func(key, value string, has bool) {
		if has {
			lines = append(lines, "  "+key+": "+value)
		}
	}
	add("password", quote(string(like.Password)), like.Password != "")
	add("second_password", quote(string(like.SecondPassword)), like.SecondPassword != "")
	add("password_hashed", "true", like.PasswordHashed)
	add("backend_user", quote(like.BackendUser), like.Mapped)
	add("backend_password", quote(string(like.BackendPassword)), like.Mapped)
	for _, key := range userkeys.Differing(keys, nil) {
		add(key, keyValue(keys[key]), true)
	}
	return lines
}

// namesValue spells the value of the key names.
func namesValue(names []string) string {
	words := slices.Clone(names)
	for i, name := range words {
		if strings.ContainsAny(name, `,"[`) {
			words[i] = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
	}
	return quote(strings.Join(words, ", "))
}

// keyValue quotes all but a number, true, and the empty value.
func keyValue(value string) string {
	if value == "true" || strings.Trim(value, "0123456789") == "" {
		return value
	}
	return quote(value)
}

// Follow gives a standby the settings and the users' keys of a plan.
func Follow(group string, plan site.Plan) Edit {
	note := edit(func(d *document, _ *conf.Config) error {
		if plan.Followed != nil {
			d.lines = plan.Followed.NoteIn(d.lines, group)
		}
		return nil
	})
	return func(text string) (_ string, err error) {
		for _, step := range []Edit{SetSettings(group, plan.Settings), TakeEntries(group, plan.Users), note} {
			if text, err = step(text); err != nil {
				return "", err
			}
		}
		return text, nil
	}
}
