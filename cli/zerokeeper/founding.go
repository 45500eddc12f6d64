package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/reset"
	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// foundingLook is the pause between two looks for a join file or a group, and foundingAsk bounds the question to one keeper.
	foundingLook = 500 * time.Millisecond
	foundingAsk  = 2 * time.Second
)

var errOpenGroup = errors.New("this keeper listens beyond loopback and has no join file, so it founds no group, in which every caller would be an operator: " +
	"give it zerokeeper.join from `zeroctl trust init`, or add --bootstrap-open")

// mayFoundOpenGroup reports whether this start could found a group that other hosts reach without a certificate, and nobody has asked for that.
func (o *options) mayFoundOpenGroup() bool {
	if o.foundOpen || o.expect == 0 && !o.dev || o.loneNode() || isLoopback(o.listen) {
		return false
	}
	if o.dev {
		return !o.network.Expects("")
	}
	state, err := reset.All(o.data)
	if err != nil { // the node reports that
		return false
	}
	isMember := slices.ContainsFunc(state, func(name string) bool { return name != formerFile })
	return !isMember && !o.network.Expects(o.data)
}

func isLoopback(listen string) bool {
	host, _, _ := net.SplitHostPort(listen) // the port reports a malformed address
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback() || strings.EqualFold(host, "localhost")
}

// refuseOpenGroup holds such a start back until a join file appears, or until a keeper of --join has a group, which this one then only joins.
// It stores nothing, because only an empty directory makes a join file require mTLS from the start.
func (o *options) refuseOpenGroup(ctx context.Context, env *daemon.Env) error {
	if !o.mayFoundOpenGroup() {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(o.join), func(address string) bool { return address == o.advertise })
	if len(others) == 0 || o.dev {
		return fmt.Errorf("%w: %w", daemon.ErrNoRestart, errOpenGroup)
	}
	plain := o.network
	if err := plain.LoadTrust(""); err != nil {
		return err
	}
	keepers, err := plain.Keepers(o.caller(env))
	if err != nil {
		return err
	}
	defer keepers.Close()
	for told := false; o.mayFoundOpenGroup(); told = true {
		if hasGroup(ctx, cluster.PeersOver(keepers), others) {
			o.expect = 0
			return nil
		}
		if !told {
			env.Log.Error("waiting for a join file, or for a group to join", "reason", errOpenGroup, "asked", others)
			defer waitVisibly(env)()
		}
		if !wait.Sleep(ctx, foundingLook) {
			return ctx.Err()
		}
	}
	return nil
}

// waitVisibly puts the reason on /readyz, and lets the service manager's start end.
func waitVisibly(env *daemon.Env) (end func()) {
	say := func(why error) {
		env.AddCheck(daemon.Check{Name: "founding", Run: func(context.Context) error { return why }})
	}
	say(errOpenGroup)
	env.Ready(true)
	return func() {
		env.Ready(false)
		say(nil)
	}
}

// hasGroup reports whether one of the keepers answers as the member of a group.
func hasGroup(ctx context.Context, peers cluster.Peers, addresses []string) bool {
	return slices.ContainsFunc(addresses, func(address string) bool {
		asking, cancel := context.WithTimeout(ctx, foundingAsk)
		defer cancel()
		status, err := peers.Status(asking, address)
		return err == nil && status.ClusterID != ""
	})
}
