package confedit

import (
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/transport/conf"
)

// SetReplay gives users the key replay, or removes it. An entry with names changes only if all of them are given.
func SetReplay(names []string, on bool) Edit {
	return setUserKey("replay", names, on, func(u *conf.User) bool { return u.Replay })
}

// AllowBinlog gives a user the key read_binlog.
func AllowBinlog(name string) Edit {
	return setUserKey("read_binlog", []string{name}, true, func(u *conf.User) bool { return u.ReadBinlog })
}

// AddFeedUser adds a user that reads the binary log, and only over TLS.
func AddFeedUser(name, group, password string) Edit {
	requireTLS := setUserKey("require_tls", []string{name}, true, func(u *conf.User) bool { return u.RequireTLS })
	return func(text string) (_ string, err error) {
		for _, step := range []Edit{AddUser(name, group, password), AllowBinlog(name), requireTLS} {
			if text, err = step(text); err != nil {
				return "", err
			}
		}
		return text, nil
	}
}

// RemovePasswords leaves a user's password to the servers, for which its host group needs server_accounts.
func RemovePasswords(name string) Edit {
	return edit(func(d *document, _ *conf.Config) error {
		for _, user := range d.usersWith("name", name) {
			d.set(user.to("second_password"), "")
			d.set(user.to("password"), "")
		}
		return nil
	})
}

func setUserKey(key string, names []string, on bool, has func(*conf.User) bool) Edit {
	value := ""
	if on {
		value = "true"
	}
	return edit(func(d *document, c *conf.Config) error {
		for _, name := range names {
			if user, known := c.User(name); known && has(user) == on {
				continue
			}
			found := append(d.usersWith("name", name), d.usersWith("names", name)...)
			if len(found) == 0 {
				return fmt.Errorf("user %s has no entry in the configuration", name)
			}
			if way := d.find(found[0].to("names")); way != nil {
				for _, other := range d.words(way[len(way)-1].value) {
					if !slices.Contains(names, other) {
						return fmt.Errorf("user %s shares its entry with %s: name all of its users, or give it an entry of its own", name, other)
					}
				}
			}
			d.set(found[0].to(key), value)
		}
		return nil
	})
}
