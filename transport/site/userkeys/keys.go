package userkeys

import (
	"maps"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/site"
)

// Networks is the only key whose value is a list.
const Networks = "networks"

// keyDefaults has every key that both sites should share.
var keyDefaults = func() site.Keys {
	defaults := allKeys(conf.User{})
	for _, key := range conf.Schema() {
		if key.Path == "users[].max_connections" {
			defaults["max_connections"] = key.Default
		}
	}
	return defaults
}()

func allKeys(u conf.User) site.Keys {
	return site.Keys{
		Networks: u.Networks, "max_connections": strconv.Itoa(u.MaxConnections), "max_staleness": u.MaxStaleness.String(),
		"require_tls": strconv.FormatBool(u.RequireTLS), "replay": strconv.FormatBool(u.Replay), "read_binlog": strconv.FormatBool(u.ReadBinlog),
		"read_split": strconv.FormatBool(u.ReadSplit), "split_transactions": strconv.FormatBool(u.SplitTransactions),
	}
}

// Of returns a configured user's keys.
func Of(u conf.User) site.Keys {
	keys := allKeys(u)
	maps.DeleteFunc(keys, func(name, value string) bool { return value == keyDefaults[name] })
	return keys
}

// Differing lists the keys with another value, sorted. It leaves out those that only a newer release knows.
func Differing(a, b site.Keys) (names []string) {
	for name := range keyDefaults {
		if a[name] != b[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
