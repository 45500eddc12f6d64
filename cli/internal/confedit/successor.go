package confedit

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
)

// AddCandidate puts a server into prefer or never, wherever its group has that list. It goes before the servers of behind.
func AddCandidate(group, key, address string, behind []string) Edit {
	return editGroup(group, func(d *document, _ *conf.HostGroup, at path) error {
		list, global := at.to("switch").to(key), path{"switch", key}
		if d.find(list) == nil && d.find(global) != nil {
			list = global
		}
		var words []string
		if way := d.find(list); way != nil {
			words = d.words(way[len(list)].value)
		}
		if slices.ContainsFunc(words, func(word string) bool { return canonical(word) == canonical(address) }) {
			return nil
		}
		if i := slices.IndexFunc(words, func(word string) bool { return slices.Contains(behind, canonical(word)) }); i >= 0 {
			d.set(list, quote(strings.Join(slices.Insert(words, i, address), ", ")))
		} else {
			d.extend(list, address)
		}
		return nil
	})
}
