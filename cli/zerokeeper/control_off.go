//go:build !control

package main

import "github.com/zerokeeper/zero/cli/internal/link"

// network has no relays, so keepers dial each other directly. A "control" build lets tests place relays between them.
var network link.Network
