package main

import (
	"context"
	"errors"
)

// target is the place of a trouble in the fleet, by its role when the trouble begins.
type target string

const (
	atPrimary     target = "primary"
	atReplica     target = "replica"     // if possible, one whose keeper does not lead
	atLeader      target = "leader"      // the leading keeper's host
	atApplication target = "application" // only as the far end of a link
)

// bound is a limit on the fleet's time without writes.
type bound int

const (
	unbounded   bound = iota // the time is only reported
	besidePlain              // the plain server's time and the allowance
	afterReturn              // the same, but counted from the return of the replicas, for which commits must wait
)

// kind is a row of the catalogue.
type kind struct {
	name    string
	targets []target // to draw from; none: the kind has one place
	timed   bool     // it has a length
	bound   bound
	gap     bool // the servers are sound, so only a failover excuses a kill
	steady  bool // no server is better off than the primary, so nothing excuses a failover
	spares  bool // waiting is better than any kill
	inTurn  bool // it loads the cores, so the sides would disturb each other
	inject  func(*strike, context.Context) error

	// Only a life uses these.
	command    *command // in the place of inject
	undo       string   // a script for the struck hosts, in case another fault has interrupted this one
	needsThree bool     // database servers
	wholeSite  bool     // all hosts go down
}

var (
	anyHost   = []target{atPrimary, atPrimary, atReplica, atLeader}
	anyServer = []target{atPrimary, atPrimary, atReplica}
)

// catalogue lists the kinds that are drawn. A change of it changes what each seed draws.
var catalogue = []*kind{
	{name: "gap-link", targets: []target{atReplica, atLeader, atApplication}, timed: true, bound: besidePlain, gap: true, inject: (*strike).gapLink},
	{name: "gap-host", targets: anyHost, timed: true, bound: besidePlain, gap: true, inject: (*strike).gapHost},
	{name: "gap-replicas", timed: true, bound: afterReturn, gap: true, inject: (*strike).gapReplicas},
	{name: "gap-all", timed: true, bound: besidePlain, gap: true, steady: true, inject: (*strike).gapAll},
	{name: "pause", targets: anyHost, timed: true, bound: besidePlain, inject: (*strike).pauseHost},
	{name: "restart-keeper", targets: anyHost, bound: besidePlain, inject: restartDaemon("zerokeeper")},
	{name: "restart-proxy", targets: anyServer, bound: besidePlain, inject: restartDaemon("zeroproxy")},
	{name: "restart-agent", targets: anyServer, bound: besidePlain, inject: restartDaemon("zeroagent")},
	{name: "restart-server", targets: anyServer, bound: besidePlain, inject: (*strike).restartServer},
	{name: "crash", targets: anyServer, bound: besidePlain, inject: (*strike).crash},
	{name: "loss", targets: anyHost, timed: true, inject: (*strike).losePackets},
	{name: "disk", targets: anyHost, timed: true, inject: (*strike).stallDisk},
	{name: "logins", timed: true, inTurn: true, inject: (*strike).stormOfLogins},
	{name: "transaction", inTurn: true, inject: (*strike).largeTransaction},
	{name: "alter", inTurn: true, inject: (*strike).longAlter},
	{name: "lost-host", targets: anyHost, timed: true, inject: (*strike).loseHost},
	{name: "crashes", inject: (*strike).crashesInARow},
}

// undrawn lists the kinds that are played only by name.
var undrawn = []*kind{
	{name: "disk-all", timed: true, bound: besidePlain, spares: true, inject: (*strike).stallAllDisks},
	{name: "crash-replicas", needsThree: true, bound: besidePlain, steady: true, inject: (*strike).crashReplicasInTurn},
	frozen, quiet,
}

// sets are names for several troubles.
var sets = map[string]string{
	"nightly":   "gap-all:3s+dump,gap-all:3s+alter,disk-all:8s,pause@primary:4s+lag,restart-server@primary+lag,crash-replicas+lag,crash@primary+lag",
	"failovers": "crash@primary,lost-host@primary:1s",
}

// frozen stops only the server's process, so that its agent goes on reporting.
var frozen = &kind{name: "freeze", targets: anyServer, timed: true, inject: func(k *strike, ctx context.Context) error {
	signal := "systemctl kill --kill-whom=main " + k.flavor + " --signal="
	thaw := signal + "CONT || ! systemctl --quiet is-active " + k.flavor // its agent may have killed it
	return errors.Join(k.onStruck(ctx, signal+"STOP"), sleep(ctx, k.trouble.length), k.onStruck(ctx, thaw))
}}

// quiet ends a drawn sequence. It breaks nothing, and waits for the comparison of rows that earlier troubles have left running.
var quiet = &kind{name: "quiet", bound: besidePlain, steady: true, inject: func(*strike, context.Context) error { return nil }}
