package confedit

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
)

// MoveServer gives a server another address in every list that names it. It keeps its places and its weight.
func MoveServer(from, to string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		sections := []path{{"switch"}}
		for i := range c.HostGroups {
			sections = append(sections, groupAt(i), groupAt(i).to("switch"))
		}
		for _, section := range sections {
			for _, key := range []string{"write", "read", "observers", "prefer", "never"} {
				d.readdress(section.to(key), from, to)
			}
		}
		return checkAddress(to)
	})
}

func (d *document) readdress(p path, from, to string) {
	way := d.find(p)
	if way == nil {
		return
	}
	if items, flow := entriesOf(way[len(p)].value); len(items) > 0 && !flow {
		for _, item := range items {
			d.readdress(p.to(item.name), from, to)
		}
		return
	}
	words := d.words(way[len(p)].value)
	if i := slices.IndexFunc(words, func(word string) bool { return canonical(word) == from }); i >= 0 {
		_, weight, _ := strings.Cut(words[i], "@")
		words[i] = strings.TrimSuffix(to+"@"+weight, "@")
		d.set(p, quote(strings.Join(words, ", ")))
	}
}
