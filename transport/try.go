package transport

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

// Try says Hello at address over a new connection, and closes it. An open connection would outlive a new firewall rule or a
// changed token. Try does not affect the client's other calls.
func (c *Client) Try(ctx context.Context, address string) (api.HelloAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.DialTimeout)
	defer cancel()
	d, answer, err := c.open(ctx, route{address: address}, greeting{})
	if err != nil {
		return answer, err
	}
	return answer, d.Conn.Close()
}

// Endpoints returns the addresses at which the client looks for a leader.
func (c *Client) Endpoints() []string { return slices.Clone(c.guide.addresses(true)) }
