package confedit

import "github.com/zerokeeper/zero/transport/conf"

// SetServiceAddress takes IP:port, or "" for none.
func SetServiceAddress(address string) Edit {
	return edit(func(d *document, c *conf.Config) error {
		switch at := (path{"basic"}).to("service_address"); address {
		case c.ServiceAddress:
		case "":
			d.set(at, "")
		default:
			d.set(at, quote(address))
		}
		return nil
	})
}
