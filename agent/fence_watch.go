package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/fencewatch"
	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/mysql"
)

// watchFences passes the fencer's statements through package fencewatch.
func (a *Agent) watchFences(fencer *lease.Fencer, db *mysql.Server) {
	a.fences = fencewatch.New(fencewatch.Config{
		Database: fencer.Database, Witness: fenceWitness{a, db}, Term: a.lease.Term, Hurry: a.contact.Hurry, Log: a.log,
		EndWrites: func(ctx context.Context, lossless bool) error {
			return (*database.Server)(db).Greeted().EndWrites(ctx, lossless)
		},
		Probe: func(ctx context.Context) error {
			_, err := a.server.Probe(ctx)
			return err
		},
	})
	fencer.Database = a.fences
	a.loops = append(a.loops, a.fences.Run)
}
