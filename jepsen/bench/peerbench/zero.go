package main

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

func startZero(ctx context.Context, f *fleet.Fleet) (*system, error) {
	st, err := stage.Set(ctx, f, stage.Config{
		Proxies: 1, ServerArgs: serverArgs(f.Flavor()),
		Switch: []string{"auto_ack_after: 0s"},
	})
	if err != nil {
		return nil, err
	}
	return &system{
		name: "zero", fleet: f, servers: st.Servers, proxy: st.Proxies[0].MySQL(), password: st.Password(),
		ready: func(ctx context.Context) error {
			return await(ctx, "zero is healthy, and could switch", func(ctx context.Context) error {
				return errors.Join(st.Zeroctl(ctx, nil, "status"), st.Zeroctl(ctx, nil, "switchover", stage.Group, "--dry-run"))
			})
		},
		move: func(ctx context.Context, from int) error {
			_, err := f.Switch(ctx, stage.Group, (from+1)%len(st.Servers), "benchmark")
			return err
		},
		beforeStop: func(ctx context.Context, i int) error {
			bin, err := f.BinDir(ctx)
			if err != nil {
				return err
			}
			out, err := f.Run(ctx, filepath.Join(bin, "zeroagent"), "hand-over", "--data", filepath.Join(st.Agents[i].Dir(), "data"))
			if err == nil && out.Code != 0 {
				err = errors.New(out.Stderr)
			}
			return err
		},
		rejoin: func(ctx context.Context, i int) error {
			if err := await(ctx, "the agent lets its server start", func(ctx context.Context) error { return st.Agents[i].Probe(ctx, "/startz") }); err != nil {
				return err
			}
			return st.StartServer(ctx, i)
		},
	}, nil
}
