package transport

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

var errStranger = errors.New("the name does not resolve, and another program answers at its last good address")

// recognise refuses a plain connection to a last good address, unless its Hello names the same cluster as the client's
// previous one. An agent names no cluster, so its own name counts. The error has no code, so the client tries the next address.
func (c *Client) recognise(d Dialled, is api.HelloAnswer) error {
	switch was := c.greeted.Load(); {
	case !d.Remembered || was == nil:
	case was.ClusterID != "" && is.ClusterID != was.ClusterID:
		return fmt.Errorf("%w: it belongs to the cluster %.64q, not to %q", errStranger, is.ClusterID, was.ClusterID)
	case was.MemberID == "" && is.Name != was.Name:
		return fmt.Errorf("%w: it is %.64q, not %q", errStranger, is.Name, was.Name)
	}
	if was := c.greeted.Load(); was == nil || was.ClusterID == "" || is.ClusterID != "" { // a keeper that has yet to join names no cluster
		c.greeted.Store(&is)
	}
	return nil
}
