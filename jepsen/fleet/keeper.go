package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// KeeperConfig describes a zerokeeper. Keepers are named k1, k2, … by their order.
type KeeperConfig struct {
	Process
	// Spare keeps the keeper out of the first quorum. It joins when it is started.
	Spare bool
	// Lease replaces the shipped lease.
	Lease Lease
	// Args come at the end of the command line.
	Args []string
}

// Lease is another --lease than the shipped one. The zero value changes nothing.
type Lease struct {
	Length  time.Duration
	Because string
}

// leaseFlags refuses another lease without a reason.
func (c KeeperConfig) leaseFlags() ([]string, error) {
	switch {
	case slices.Contains(c.Args, "--lease"), c.Lease.Length != 0 && c.Lease.Because == "":
		return nil, errors.New("another lease than the shipped one needs KeeperConfig.Lease, with its reason")
	case c.Lease.Length == 0:
		return nil, nil
	}
	return []string{"--lease", c.Lease.Length.String()}, nil
}

// Keeper is a zerokeeper of the fleet.
type Keeper struct {
	*Daemon
	addr string
}

// Addr is the host:port for frames and Raft.
func (k *Keeper) Addr() string { return k.addr }

// StartKeepers starts a quorum of n keepers on the first n hosts, and waits until all are ready. It appends extra to each command line.
func (f *Fleet) StartKeepers(ctx context.Context, n int, extra ...string) ([]*Keeper, error) {
	configs := make([]KeeperConfig, n)
	for i := range configs {
		configs[i] = KeeperConfig{Process: Process{Host: f.Host(i)}, Args: extra}
	}
	keepers, err := f.NewKeepers(ctx, configs...)
	if err != nil {
		return nil, err
	}
	return keepers, StartAll(ctx, keepers...)
}

// NewKeepers makes the fleet's only quorum, and starts nothing.
func (f *Fleet) NewKeepers(ctx context.Context, configs ...KeeperConfig) (keepers []*Keeper, err error) {
	if len(f.Keepers()) > 0 {
		return nil, errors.New("make keepers: the fleet has keepers already")
	}
	var members []*Keeper
	for _, cfg := range configs {
		k := new(Keeper)
		if k.addr, err = f.Listen(cfg.Host, KeeperPort); err != nil {
			return nil, fmt.Errorf("make keepers: %w", err)
		}
		keepers = append(keepers, k)
		if !cfg.Spare {
			members = append(members, k)
		}
	}
	for i, k := range keepers {
		own := []string{"--listen", k.addr, "--bootstrap-expect", strconv.Itoa(len(members)), "--join", joinAddrs(members)}
		lease, err := configs[i].leaseFlags()
		if err != nil {
			return nil, fmt.Errorf("make keepers: %w", err)
		}
		j := &joiner{role: api.RoleKeeper, later: configs[i].Spare}
		k.Daemon, err = f.newDaemon(ctx, j, fmt.Sprint("k", i+1), KeeperHTTPPort, configs[i].Process, own, lease, f.opts.Flags.Keeper, configs[i].Args)
		if err != nil {
			return nil, fmt.Errorf("make keepers: %w", err)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.keepers = members
	return keepers, nil
}

// Keepers are the keepers of the fleet's first quorum.
func (f *Fleet) Keepers() []*Keeper {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]*Keeper(nil), f.keepers...)
}

// KeeperAddrs is "a,b,c", as --keepers takes it.
func (f *Fleet) KeeperAddrs() string { return joinAddrs(f.Keepers()) }

func joinAddrs(keepers []*Keeper) string {
	var addrs []string
	for _, k := range keepers {
		addrs = append(addrs, k.Addr())
	}
	return strings.Join(addrs, ",")
}

// Leader waits for a keeper whose /leaderz answers 200.
func (f *Fleet) Leader(ctx context.Context) (*Keeper, error) {
	keepers := f.Keepers()
	if len(keepers) == 0 {
		return nil, errors.New("find the leader: the fleet has no keepers")
	}
	ctx, cancel := context.WithTimeout(ctx, DefaultReadyTimeout)
	defer cancel()
	var leader atomic.Pointer[Keeper]
	err := testkit.Poll(ctx, readyInterval, func(ctx context.Context) error {
		// Ask concurrently and stop at the first yes, so that a paused keeper delays nothing.
		asked, found := context.WithTimeout(ctx, leaderTimeout)
		defer found()
		err := each(asked, len(keepers), func(ctx context.Context, i int) error {
			if err := keepers[i].Probe(ctx, "/leaderz"); err != nil {
				return fmt.Errorf("%s: %w", keepers[i].Name(), err)
			}
			leader.Store(keepers[i])
			found()
			return nil
		})
		if leader.Load() != nil {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("find the leader: %w", err)
	}
	return leader.Load(), nil
}
