package confedit

import (
	"slices"

	"github.com/zerokeeper/zero/transport/conf"
)

func receiverIndex(c *conf.Config, name string) int {
	return slices.IndexFunc(c.Notify, func(r conf.Receiver) bool { return r.Name == name })
}

// SetReceiver adds a receiver of messages, or replaces the one of that name.
func SetReceiver(r conf.Receiver) Edit {
	return edit(func(d *document, c *conf.Config) error {
		list, kind, address := path{"notify"}, quote(r.Kind), quote("${secret:"+r.Secret+"}")
		if i := receiverIndex(c, r.Name); i >= 0 {
			d.set(list.to(i).to("kind"), kind)
			d.set(list.to(i).to("address"), address)
			return nil
		}
		d.add(list, "- name: "+quote(r.Name), "  kind: "+kind, "  address: "+address)
		return nil
	})
}

// RemoveReceiver removes a receiver of messages.
func RemoveReceiver(name string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		if i := receiverIndex(c, name); i >= 0 {
			d.set(path{"notify"}.to(i), "")
		}
		return nil
	})
}
