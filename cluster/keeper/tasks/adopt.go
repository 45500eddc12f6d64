package tasks

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/rpc"
)

// adopt passes a MySQL replica's errant GTIDs to the primary of the replica's own group.
func (f *Feature) adopt(ctx context.Context, c *rpc.Request[api.AdoptRequest]) (rpc.None, error) {
	replica := c.Caller.Hello.Address
	v, err := f.groupOf(ctx, replica)
	if err != nil {
		return rpc.None{}, err
	}
	set, err := gtid.Parse(c.Body.GTIDs)
	switch {
	case err != nil || !set.IsMySQL():
		err = api.Errorf(api.BadRequest, "%.100q is no MySQL GTID set", c.Body.GTIDs)
	case replica == v.primary():
		err = refused("%s is the primary of host group %s", replica, v.group.Name)
	case v.group.History.Abandons(replica): // R31
		err = refused("%s has the history that an in-place PITR has abandoned: clone it", replica)
	case !v.group.Site.Writes(): // R49
		err = refused("host group %s is a %s site, whose primary logs nothing of its own: clone %s", v.group.Name, v.group.Site.Role, replica)
	default:
		err = v.settled()
	}
	if err != nil {
		return rpc.None{}, err
	}
	f.env.Log.Info("the primary is to adopt a replica's GTIDs without data", "primary", v.primary(), "datasource", replica, "count", set.Count())
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return rpc.None{}, f.env.Agents.Order(ctx, v.primary(), api.AdoptDatasource, c.Body, nil)
}
