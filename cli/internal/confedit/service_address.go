package confedit

import "github.com/zerokeeper/zero/transport/conf"

// SetServiceAddress takes IP:port, or "" for none.
func SetServiceAddress(address string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		if c.ServiceAddress != address {
			d.setServiceAddress(address)
		}
		return nil
	})
}

// ReplaceServiceAddress is SetServiceAddress for a configuration that has old. It leaves any other alone.
func ReplaceServiceAddress(old, address string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		if c.ServiceAddress == old {
			d.setServiceAddress(address)
		}
		return nil
	})
}

func (d *document) setServiceAddress(address string) {
	if address != "" {
		address = quote(address)
	}
	d.set(path{"basic"}.to("service_address"), address)
}
