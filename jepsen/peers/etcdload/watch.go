package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/zerokeeper/zero/cli/bench"
)

// follower watches the load's keys, each time at the next member.
func (e connector) follower(members []string) func(ctx context.Context, begun func(), each func(value []byte)) error {
	var next atomic.Uint64
	return func(ctx context.Context, begun func(), each func(value []byte)) error {
		endpoint := members[(next.Add(1)-1)%uint64(len(members))]
		client, err := e.connect(endpoint)
		if err != nil {
			return fmt.Errorf("connect to %s: %w", endpoint, err)
		}
		defer client.Close()
		for answer := range client.Watch(ctx, bench.KeyPrefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify()) {
			if err := answer.Err(); err != nil {
				return fmt.Errorf("watch at %s: %w", endpoint, err)
			}
			if answer.Created {
				begun()
			}
			for _, event := range answer.Events {
				each(event.Kv.Value)
			}
		}
		return errors.Join(ctx.Err(), errors.New("the watch ended"))
	}
}
