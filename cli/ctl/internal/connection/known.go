package connection

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// keepersSuffix names the file beside the identity that holds the keepers' addresses.
	keepersSuffix = ".keepers"
	learnTimeout  = 500 * time.Millisecond
)

// daemonDirs are the package's data directories. A daemon there learns of a new keeper without any run of zeroctl.
var daemonDirs = []string{"/var/lib/zero/agent", "/var/lib/zero/proxy"}

// RecallKeepers adds the remembered members to Endpoints. The returned function stores the members for the next run.
// The memory is a cache, so its errors fail no command.
func (c *Conn) RecallKeepers() (learn func(context.Context)) {
	nothing := func(context.Context) {}
	holder, path, _ := c.LoadIdentity() // Connect reports the error
	if _, err := os.Stat(path + UnusedSuffix); holder == nil || err == nil {
		return nothing
	}
	id, _ := holder.Identity()
	known := link.KnownKeepers{Fleet: id.Fleet, Configured: slices.Clone(c.Endpoints)}
	var newest time.Time
	for _, file := range append(lists.Map(daemonDirs, link.KeepersFile), path+keepersSuffix) {
		info, err := os.Stat(file)
		if err != nil || info.ModTime().Before(newest) {
			continue
		}
		if k, err := link.ReadKeepers(file); err == nil && k.For(id.Fleet, known.Configured) != nil {
			known, newest = k, info.ModTime()
		}
	}
	c.network.Recalled = slices.Concat(known.Members, known.Former)
	for _, address := range known.Members {
		if !slices.Contains(c.Endpoints, address) && len(c.Endpoints) < MaxKeepers {
			c.Endpoints = append(c.Endpoints, address)
		}
	}
	return func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, learnTimeout)
		defer cancel()
		var now api.AddressList
		if c.client == nil || id.Role == api.RoleClient || c.client.Read(ctx, api.KeeperAddresses, now, &now) != nil || slices.Equal(now.Keepers, known.Members) {
			return
		}
		// An address that is out of this host's reach, as behind NAT, would slow every later command.
		members := slices.DeleteFunc(now.Keepers, func(address string) bool {
			return !slices.Contains(c.Endpoints, address) && c.client.At(ctx, address, api.NodeStatus, struct{}{}, nil) != nil
		})
		if err := known.Learn(id.Fleet, known.Configured, members).Write(path + keepersSuffix); err != nil && c.Verbose {
			c.printer.Warn("the keepers' addresses were not stored: %v", err)
		}
	}
}
