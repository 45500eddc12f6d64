package agent

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// wireAdoption lets the primary end a MySQL replica's errant transactions without data (see api.AdoptGTIDs).
func (a *Agent) wireAdoption(db *mysql.Server) {
	db.SetAdopter(a.askAdoption)
	Serve(a, api.AdoptDatasource, func(ctx context.Context, order api.AdoptRequest) error {
		set, _ := gtid.Parse(order.GTIDs) // Adopt refuses an unknown set
		ctx, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
		defer cancel()
		err := db.Adopt(ctx, a.toWrite(a.lease), set)
		if err != nil {
			a.log.Warn("a replica's GTIDs were not adopted", "error", err)
		}
		return convert.Error(err)
	}, "gtids")
}

// askAdoption returns once the primary has the GTIDs. mysql.ErrErrant means that it never will.
func (a *Agent) askAdoption(ctx context.Context, errant gtid.Set) error {
	if !a.siteRole().Writes() { // R49
		return fmt.Errorf("%w: the primary of a standby adopts no GTIDs", mysql.ErrErrant)
	}
	err := a.contact.Ask(ctx, api.AdoptGTIDs, api.AdoptRequest{GTIDs: errant.String()}, nil)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, &api.Error{Code: api.BinlogInconsistent}):
		return fmt.Errorf("%w: %w", mysql.ErrErrant, err)
	}
	return fmt.Errorf("%w: %w", replication.ErrUnadopted, err)
}
