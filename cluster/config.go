package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/resolve"
)

// Bounds of a configuration.
const (
	maxNameLen   = 64 // bytes of a keeper's name
	maxExpect    = 9  // voters of a bootstrap
	maxMembers   = 15 // keepers of a group, voters or not
	maxJoinAddrs = 32
	maxReserve   = 64 << 30 // bytes

	minDiskElections = 3 // DiskTimeout must last at least this many election timeouts
)

// Timing sets how quickly a group notices and replaces a lost leader.
type Timing struct {
	// Heartbeat is how long a follower tolerates silence before it starts an
	// election. Leaders send five to ten heartbeats in this time.
	Heartbeat time.Duration
	// Election is how long a candidate waits for votes, between one and two
	// times this. At least Heartbeat.
	Election time.Duration
	// Lease is how long a leader goes on without hearing from a quorum. At most
	// Heartbeat. Reads do not depend on it.
	Lease time.Duration
	// Commit is how often an idle leader repeats what is committed, between
	// one and two times this. A new commit is told at once.
	Commit time.Duration
}

// Profiles of Timing by name.
var profiles = map[string]Timing{
	"default": {Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond, Lease: 500 * time.Millisecond, Commit: 250 * time.Millisecond},
	"fast":    {Heartbeat: 200 * time.Millisecond, Election: 200 * time.Millisecond, Lease: 200 * time.Millisecond, Commit: 100 * time.Millisecond},
}

// Profile is the Timing of that name: "default", or "fast" for keepers with
// cores and disks of their own.
func Profile(name string) (Timing, error) {
	if t, ok := profiles[name]; ok {
		return t, nil
	}
	return Timing{}, fmt.Errorf("raft profile %q: want default or fast", name)
}

// Config is what a Node is opened with. DefaultConfig has the defaults.
type Config struct {
	// Name is for display. It must be unique in the group and at most 64 bytes
	// long.
	Name string
	// DataDir belongs to this node alone. Unused with Dev.
	DataDir string
	// Dev keeps everything in memory and makes a group of this node alone.
	Dev bool
	// Storage replaces DataDir in simulations.
	Storage Storage

	// LogStore selects a new data directory's log store: LogBolt (the default)
	// or LogWAL. An existing directory keeps its store.
	LogStore string

	// Advertise is the host:port under which the other keepers reach this
	// node's machine port.
	Advertise string
	// HTTPAdvertise is the HTTP port's host:port, for display. It may be empty.
	HTTPAdvertise string
	// Version is the program's version, for display.
	Version string
	// FeatureLevel is the highest level of commands that this program knows.
	FeatureLevel uint32

	// BootstrapExpect is how many fresh keepers form the group, the same on each
	// of them. 0 only joins a group that exists.
	BootstrapExpect int
	// Join lists at most 32 keepers' machine ports (host:port). It may include
	// this node's.
	Join []string
	// Peers sends requests to other keepers. Dev and a group of one need none.
	Peers Peers

	// Listener yields the connections that open with a Raft preamble, the
	// preamble still unread. The node closes it.
	Listener net.Listener
	// Dial opens a connection to a machine port for Raft; the default is TCP.
	// Dial and Listener may yield a [ProvedConn].
	Dial func(ctx context.Context, address string) (net.Conn, error)

	// Machine is the state machine; the default is fsm.New().
	Machine Machine
	Logger  hclog.Logger
	// Registry receives the metrics zero_cluster_*; nil means a private one.
	Registry *prometheus.Registry

	Timing Timing
	// SnapshotThreshold is how many entries are applied between two snapshots.
	SnapshotThreshold uint64
	// SnapshotInterval is the time between checks of the threshold; raft adds up
	// to as much again at random.
	SnapshotInterval time.Duration
	// TrailingLogs is how many entries are kept behind a snapshot for followers
	// that are a little behind.
	TrailingLogs uint64
	// ApplyTimeout bounds every wait for the group. After it, a proposal's
	// outcome is unknown and a read is refused.
	ApplyTimeout time.Duration
	// DiskTimeout bounds one call of the log or stable store; a slower call
	// stops the node with ErrDiskHung. The default is 3 s, the minimum three
	// Elections.
	DiskTimeout time.Duration
	// DiskReserve is the size in bytes of a file that is deleted when the volume
	// fills up, so that compaction can still run. Clients' writes need this much
	// free space. DefaultConfig sets 64 MiB; a small volume gets less. With 0
	// there is no file, and the smallest low-water mark applies.
	DiskReserve int64
	// CompareEvery is the number of commands between comparisons of the keepers'
	// states. With fewer changes, a comparison follows after CompareInterval.
	CompareEvery    uint64
	CompareInterval time.Duration
	// Now is the clock that stamps proposals; the default is time.Now.
	Now func() time.Time

	// wrapStore is the tests' way to put faults between raft and its store.
	wrapStore func(logStore) logStore
	// segmentSize overrides the WAL's segment size in tests, in bytes.
	segmentSize int
	// statDisk stands in for the volume in tests.
	statDisk func(dir string) (volume, error)
	// compareWithin is how long a comparison waits for the voters' hashes.
	compareWithin time.Duration
	// logBytes is the volume of entries that triggers a snapshot before
	// SnapshotThreshold does.
	logBytes int64
	// AwaitRemoval makes a fresh keeper wait, in place of stopping, while a member has its name or its address.
	AwaitRemoval bool

	// stallTimeout bounds the silence in the middle of an RPC.
	stallTimeout time.Duration
}

// DefaultConfig has every default; Name, Advertise, Listener and either DataDir
// or Dev are still to be set.
func DefaultConfig() Config {
	return Config{
		FeatureLevel:      fsm.FeatureLevel(),
		LogStore:          LogBolt,
		Timing:            profiles["default"],
		SnapshotThreshold: 8192,
		SnapshotInterval:  30 * time.Second,
		TrailingLogs:      10240,
		ApplyTimeout:      5 * time.Second,
		DiskTimeout:       3 * time.Second,
		DiskReserve:       64 << 20,
		CompareEvery:      4096,
		CompareInterval:   time.Minute,
		compareWithin:     2 * time.Minute,
		logBytes:          128 << 20,
		stallTimeout:      stallTimeout,
	}
}

func (c Config) withDefaults() Config {
	d := DefaultConfig()
	if c.Timing == (Timing{}) {
		c.Timing = d.Timing
	}
	if c.SnapshotThreshold == 0 {
		c.SnapshotThreshold = d.SnapshotThreshold
	}
	if c.SnapshotInterval == 0 {
		c.SnapshotInterval = d.SnapshotInterval
	}
	if c.TrailingLogs == 0 {
		c.TrailingLogs = d.TrailingLogs
	}
	if c.ApplyTimeout == 0 {
		c.ApplyTimeout = d.ApplyTimeout
	}
	if c.DiskTimeout == 0 {
		c.DiskTimeout = max(d.DiskTimeout, minDiskElections*c.Timing.Election)
	}
	if c.LogStore == "" {
		c.LogStore = d.LogStore
	}
	if c.CompareEvery == 0 {
		c.CompareEvery = d.CompareEvery
	}
	if c.CompareInterval == 0 {
		c.CompareInterval = d.CompareInterval
	}
	if c.compareWithin == 0 {
		c.compareWithin = d.compareWithin
	}
	if c.logBytes == 0 {
		c.logBytes = d.logBytes
	}
	if c.stallTimeout == 0 {
		c.stallTimeout = d.stallTimeout
	}
	if c.FeatureLevel == 0 {
		c.FeatureLevel = d.FeatureLevel
	}
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}
	if c.Machine == nil {
		c.Machine = fsm.New()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return resolve.Dialer{Proves: true}.DialContext(ctx, "tcp", address)
		}
	}
	if c.Dev {
		c.BootstrapExpect, c.Join = 1, nil
	}
	return c
}

// Validate checks the configuration after filling in the defaults.
func (c Config) Validate() error {
	c = c.withDefaults()
	if err := c.validateGroup(); err != nil {
		return err
	}
	if err := checkAddress(c.Advertise); err != nil {
		return fmt.Errorf("cluster config: advertised address: %w", err)
	}
	if err := checkHTTP(c.HTTPAdvertise); err != nil {
		return fmt.Errorf("cluster config: %w", err)
	}
	if c.Listener == nil {
		return errors.New("cluster config: no listener")
	}
	return c.validateTimes()
}

func (c Config) validateGroup() error {
	if err := checkName(c.Name); err != nil {
		return fmt.Errorf("cluster config: %w", err)
	}
	if c.DataDir == "" && !c.Dev && c.Storage == nil {
		return errors.New("cluster config: no data directory (a keeper in memory is --dev)")
	}
	if c.LogStore != LogBolt && c.LogStore != LogWAL {
		return fmt.Errorf("cluster config: log store %q: want %s or %s", c.LogStore, LogBolt, LogWAL)
	}
	if c.BootstrapExpect < 0 || c.BootstrapExpect > maxExpect {
		return fmt.Errorf("cluster config: bootstrap-expect is %d: want 0 to %d (3 or 5 are usual)", c.BootstrapExpect, maxExpect)
	}
	if len(c.Join) > maxJoinAddrs {
		return fmt.Errorf("cluster config: %d addresses to join, at most %d", len(c.Join), maxJoinAddrs)
	}
	for _, a := range c.Join {
		if err := checkAddress(a); err != nil {
			return fmt.Errorf("cluster config: address to join: %w", err)
		}
	}
	others := slices.ContainsFunc(c.Join, func(a string) bool { return a != c.Advertise })
	if c.BootstrapExpect > 1 && !others {
		return fmt.Errorf("cluster config: bootstrap-expect is %d, but no other keeper's address is given to join", c.BootstrapExpect)
	}
	if others && c.Peers == nil {
		return errors.New("cluster config: addresses to join, but no client to ask them with")
	}
	return nil
}

func (c Config) validateTimes() error {
	t := c.Timing
	switch {
	case t.Heartbeat < 5*time.Millisecond || t.Election < t.Heartbeat:
		return fmt.Errorf("cluster config: heartbeat %v, election %v: want at least 5ms, and election not below heartbeat", t.Heartbeat, t.Election)
	case t.Lease < 5*time.Millisecond || t.Lease > t.Heartbeat:
		return fmt.Errorf("cluster config: lease %v: want at least 5ms and at most the heartbeat (%v)", t.Lease, t.Heartbeat)
	case t.Commit < time.Millisecond:
		return fmt.Errorf("cluster config: commit %v: want at least 1ms", t.Commit)
	case c.SnapshotInterval < 5*time.Millisecond:
		return fmt.Errorf("cluster config: snapshot interval %v: want at least 5ms", c.SnapshotInterval)
	case c.CompareInterval < 10*time.Millisecond:
		return fmt.Errorf("cluster config: compare interval %v: want at least 10ms", c.CompareInterval)
	case c.ApplyTimeout < 10*time.Millisecond:
		return fmt.Errorf("cluster config: apply timeout %v: want at least 10ms", c.ApplyTimeout)
	case c.DiskTimeout < minDiskElections*t.Election:
		return fmt.Errorf("cluster config: disk timeout %v: want at least %d elections (%v), or a slow write stops the keeper", c.DiskTimeout, minDiskElections, minDiskElections*t.Election)
	case c.DiskReserve < 0 || c.DiskReserve > maxReserve:
		return fmt.Errorf("cluster config: disk reserve of %d bytes: want 0 to %d", c.DiskReserve, int64(maxReserve))
	}
	return nil
}

func checkName(name string) error {
	if name == "" || len(name) > maxNameLen {
		return fmt.Errorf("a keeper's name has 1 to %d bytes, this has %d", maxNameLen, len(name))
	}
	for _, r := range name {
		if r <= ' ' || r > '~' {
			return fmt.Errorf("keeper's name %q: want printable ASCII without spaces", name)
		}
	}
	return nil
}

// checkAddress requires a host:port that other machines can dial.
func checkAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%q: %w", address, err)
	}
	anyHost := host == "" || net.ParseIP(host).IsUnspecified()
	anyPort := port == "" || port == "0"
	if anyHost || anyPort || len(address) > 255 {
		return fmt.Errorf("%q: want host:port that other machines can dial", address)
	}
	return nil
}

// checkHTTP requires a host:port. The address is only displayed, so a wildcard
// host is fine.
func checkHTTP(address string) error {
	if address == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(address); err != nil || len(address) > 255 {
		return fmt.Errorf("HTTP address %.300q: want host:port", address)
	}
	return nil
}
