package main

import (
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/disks"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/lease"
)

const defaultExpect = 3

// options are the keeper's flags.
type options struct {
	network link.Network

	name      string
	data      string
	listen    string
	advertise string
	join      []string
	expect    int
	foundOpen bool // --bootstrap-open
	dev       bool
	profile   string

	lease, lostAfter, removeAfter, sessionIdle, rehearse time.Duration

	snapshotEntries, trailingEntries uint64
	snapshotInterval                 time.Duration

	diskTimeout time.Duration
	diskReserve settings.Size
	logStore    string

	memory     memory
	monitoring monitoring
	node       nodeOptions

	hooksFile  string
	hooks      []hook.Spec // of that file
	skipVetoes bool

	end processEnd

	unwatched disks.Unwatched
}

func (o *options) app() daemon.App {
	o.listen, o.profile, o.expect = "127.0.0.1:7001", "default", defaultExpect
	o.lease, o.lostAfter, o.removeAfter, o.sessionIdle = lease.Default, 15*time.Second, 25*time.Second, time.Hour
	o.network = network
	o.rehearse, o.skipVetoes = drill.DefaultEvery, true
	storage := cluster.DefaultConfig()
	o.snapshotEntries, o.trailingEntries, o.snapshotInterval = storage.SnapshotThreshold, storage.TrailingLogs, storage.SnapshotInterval
	o.diskTimeout, o.diskReserve, o.logStore = storage.DiskTimeout, settings.Size(storage.DiskReserve), storage.LogStore
	return daemon.App{
		Name:  "zerokeeper",
		Short: "zerokeeper is a member of the Raft group that stores the fleet's state",
		Example: `  Three keepers, the same command line on each except for name, data and addresses.
  Each has /etc/zero/zerokeeper.join, from zeroctl trust init:
  zerokeeper --name k1 --data /var/lib/zero/k1 --listen 10.0.0.1:7001 --http 10.0.0.1:7101 \
             --bootstrap-expect 3 --join 10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001

  One process as keeper and tunnel node, in a fleet of its own that requires mTLS:
  zerokeeper --data ~/zero --frame-listen :4885 --frame-advertise vps.example.com:4885 --transfer-ports 2222

  One keeper in memory, to try things:
  zerokeeper --dev`,
		HTTP: "127.0.0.1:7101",
		Flags: slices.Concat([]settings.Flag{
			{Name: "name", Value: &o.name, Arg: "name", Usage: "display name of this keeper, unique in the group (default: the hostname)"},
			{Name: "data", Value: &o.data, Arg: "dir", Usage: "this keeper's own data directory; required without --dev"},
			{Name: "listen", Value: &o.listen, Arg: "host:port", Usage: "control port's address, for keepers, proxies, agents and zeroctl"},
			{Name: "advertise", Value: &o.advertise, Arg: "host:port", Usage: "control port address that other hosts connect to (default: --listen)"},
			{Name: "join", Value: &o.join, Arg: "host:port,…", Usage: "control ports of the keepers to form a group with, or to join; may include this keeper"},
			{Name: "bootstrap-expect", Value: &o.expect, Arg: "n", Usage: "number of fresh keepers that form a new group; the same on each keeper"},
			{Name: "bootstrap-open", Value: &o.foundOpen, Usage: "found a group without a join file although --listen is beyond loopback; every caller is then an operator"},
			{Name: "raft-profile", Value: &o.profile, Arg: "name", Usage: "default or fast; fast elects sooner and needs dedicated cores and disks"},
			{Name: "snapshot-entries", Value: &o.snapshotEntries, Arg: "n", Usage: "log entries between snapshots"},
			{Name: "snapshot-interval", Value: &o.snapshotInterval, Arg: "duration", Usage: "how often to check whether a snapshot is due"},
			{Name: "trailing-entries", Value: &o.trailingEntries, Arg: "n", Usage: "log entries kept after a snapshot, so that lagging keepers can catch up"},
			{Name: "log-store", Value: &o.logStore, Arg: "kind", Usage: "log store of a new data directory: boltdb, or wal, which writes faster; an existing directory keeps its store"},
			{Name: "disk-timeout", Value: &o.diskTimeout, Arg: "duration", Usage: "timeout of one log store call; the disk then counts as hung, and the keeper exits with 74 so that another can lead"},
			{Name: "disk-reserve", Value: &o.diskReserve, Arg: "size", Usage: "size of a reserve file that is released when the disk is full; writes need at least this much free space; less on a small volume; 0 for no file"},
			{Name: "gc-percent", Value: &o.memory.growth, Arg: "n", Usage: "heap growth between garbage collections; lower values save memory and cost CPU; 0 uses GOGC, or 50 if GOGC is unset"},
			{Name: "memory-limit", Value: &o.memory.limit, Arg: "size", Usage: "soft memory limit for the garbage collector, such as 4GiB; 0 uses GOMEMLIMIT or, if unset, 80% of the host's or cgroup's memory"},
			{Name: "lease", Value: &o.lease, Arg: "duration", Usage: "how long a proxy may write, and a primary stay writable, without the keepers; failover from a lost host waits this long; the same on each keeper"},
			{Name: "lost-after", Value: &o.lostAfter, Arg: "duration", Usage: "silence after which a proxy or agent counts as lost; the same on each keeper"},
			{Name: "remove-after", Value: &o.removeAfter, Arg: "duration", Usage: "silence after which switches ignore a proxy or agent that is lost or not up yet; the same on each keeper"},
			{Name: "session-idle", Value: &o.sessionIdle, Arg: "duration", Usage: "how long the keepers remember their answers to an idle client, to recognise retries; the same on each keeper"},
			o.unwatched.Flag(),
			{Name: "rehearse-every", Value: &o.rehearse, Arg: "duration", Usage: "interval of readiness checks of this keeper's disk and hooks; six times as long for a webhook"},
			{Name: "skip-broken-vetoes", Value: &o.skipVetoes, Former: "false", Usage: "let a failover go on if a veto hook gives no answer; the same on each keeper"},
			{Name: "hooks", Value: &o.hooksFile, Arg: "path", Usage: "YAML file of programs and webhooks that the leader notifies of switches; writable by its owner only; the same on each keeper"},
			{Name: "dev", Value: &o.dev, Usage: "run a single keeper in memory and accept literal passwords; all state is lost at exit"},
		}, o.network.Flags("zerokeeper"), o.monitoring.flags(), o.node.flags()),
		Validate: o.validate,
		Run:      o.run,
		Commands: []*cobra.Command{o.inspectCommand(), o.recoverCommand(), o.restoreCommand(), o.resetCommand(), o.trustCommand()},
	}
}

// identify completes and checks the keeper's name and the address that others use.
func (o *options) identify() (err error) {
	if o.name, err = link.Name(o.name); err != nil {
		return err
	}
	if o.advertise == "" {
		o.advertise = o.listen
	}
	host, _, err := net.SplitHostPort(o.advertise)
	if err != nil {
		return fmt.Errorf("--advertise %q: %w", o.advertise, err)
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		return fmt.Errorf("--advertise %q: others cannot reach that; name this host", o.advertise)
	}
	return nil
}

func (o *options) validate() error {
	if err := drill.ValidateEvery(o.rehearse); err != nil {
		return fmt.Errorf("--rehearse-every: %w", err)
	}
	if err := o.unwatched.Validate(); err != nil {
		return err
	}
	if err := o.identify(); err != nil {
		return err
	}
	for _, k := range o.join {
		if _, port, err := net.SplitHostPort(k); err != nil || port == "" {
			return fmt.Errorf("--join: %q: want host:port", k)
		}
	}
	timing, err := cluster.Profile(o.profile)
	if err != nil {
		return fmt.Errorf("--raft-profile: %w", err)
	}
	if err := lease.For(o.lease).Validate(); err != nil {
		return fmt.Errorf("--lease: %w", err)
	}
	if o.hooks, err = loadHooks(o.hooksFile, o.dev); err != nil {
		return fmt.Errorf("--hooks: %w", err)
	}
	for i := range o.hooks {
		o.hooks[i].SkipBroken = o.skipVetoes
	}
	if err := o.memory.validate(); err != nil {
		return err
	}
	if err := o.monitoring.validate(); err != nil {
		return err
	}
	if err := o.node.validate(o.dev); err != nil {
		return err
	}
	if o.loneNode() && o.expect == defaultExpect {
		o.expect = 1
	}
	switch {
	case o.lostAfter < 3*lease.For(o.lease).Beat || o.removeAfter < o.lostAfter:
		return fmt.Errorf("--lost-after %v, --remove-after %v: want at least three heartbeats (%v), and the second not below the first", o.lostAfter, o.removeAfter, 3*lease.For(o.lease).Beat)
	case o.snapshotEntries == 0 || o.trailingEntries == 0 || o.snapshotInterval < 5*time.Millisecond:
		return fmt.Errorf("--snapshot-entries %d, --trailing-entries %d, --snapshot-interval %v: want numbers above 0 and at least 5ms", o.snapshotEntries, o.trailingEntries, o.snapshotInterval)
	case o.diskTimeout < 3*timing.Election:
		return fmt.Errorf("--disk-timeout %v: want at least three elections (%v); otherwise a slow write stops the keeper", o.diskTimeout, 3*timing.Election)
	case o.logStore != cluster.LogBolt && o.logStore != cluster.LogWAL:
		return fmt.Errorf("--log-store %q: want %s or %s", o.logStore, cluster.LogBolt, cluster.LogWAL)
	case o.sessionIdle < time.Second:
		return fmt.Errorf("--session-idle %v: want at least 1s", o.sessionIdle)
	case o.dev && o.data != "":
		return fmt.Errorf("--dev keeps everything in memory: leave --data out, or --dev")
	case !o.dev && o.data == "":
		return fmt.Errorf("--data is needed (or --dev, to try things in memory)")
	case !o.dev && o.expect > 1 && len(o.join) == 0:
		return fmt.Errorf("--bootstrap-expect %d needs --join with the addresses of the keepers", o.expect)
	}
	return nil
}
