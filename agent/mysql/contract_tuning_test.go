package mysql_test

import (
	"context"
	"strconv"
	"sync"

	"github.com/zerokeeper/zero/agent/mysql"
)

// tuningBesideStarts: MySQL hangs for good if SET GLOBAL max_binlog_size meets a START REPLICA.
func (g *trio) tuningBesideStarts() {
	ctx, cancel := context.WithCancel(g.ctx)
	var beside sync.WaitGroup
	defer beside.Wait()
	defer cancel()
	repeat := func(f func(i int) error) {
		for i := 0; ctx.Err() == nil; i++ {
			if err := f(i); err != nil && ctx.Err() == nil {
				g.Error(err)
				return
			}
		}
	}
	beside.Go(func() {
		repeat(func(i int) error {
			return mysql.Tuning{Server: g.b.Server}.Set(ctx, "max_binlog_size", strconv.Itoa(1<<30-i%2<<20))
		})
	})
	beside.Go(func() { repeat(func(int) error { return failure(g.b.State(ctx)) }) })
	for range 30 {
		g.stopReceiving(g.b)
		g.ok(g.b.Resume(g.ctx))
	}
}
