//go:build !control

package main

import (
	"context"
	"net"
)

// dial is nil, so keepers dial each other directly. A "control" build lets tests place relays between them.
var dial func(ctx context.Context, network, address string) (net.Conn, error)
