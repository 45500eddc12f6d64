package stage

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// SplitReads is PushGroupKeys, and also gives the application read_split on all servers. It returns once a replica has
// served a read of the table through the first proxy.
func (s *Stage) SplitReads(ctx context.Context, table string, lines ...string) error {
	var all []string
	for _, server := range s.Servers {
		all = append(all, server.Addr())
	}
	c := s.pushed
	c.GroupKeys, c.UserKeys = append([]string{fmt.Sprintf("read: %q", strings.Join(all, ", "))}, lines...), []string{"read_split: true"}
	s.Config = c.YAML()
	if err := s.Fleet.Push(ctx, c); err != nil {
		return err
	}
	return s.AwaitReplicaRead(ctx, table)
}

// AwaitReplicaRead reads a table through the first proxy until a replica has served a read.
func (s *Stage) AwaitReplicaRead(ctx context.Context, table string) error {
	db, err := s.Open(s.Proxies[0])
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*settle)
	defer cancel()
	before, err := ReplicaReads(ctx, s.Proxies[0])
	if err != nil {
		return err
	}
	return testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
		if _, err := db.ExecContext(ctx, "SELECT 1 FROM "+table+" LIMIT 1"); err != nil {
			return err
		}
		n, err := ReplicaReads(ctx, s.Proxies[0])
		if err == nil && n == before {
			err = errors.New("no replica serves reads")
		}
		return err
	})
}

// ReplicaReads counts the reads that replicas have served through a proxy.
func ReplicaReads(ctx context.Context, p *fleet.Proxy) (sum float64, _ error) {
	return Counted(ctx, p, "zero_proxy_replica_reads_total", "")
}

// Counted sums a proxy's samples of a metric whose labels contain a text. It asks again if a starved proxy answers late.
func Counted(ctx context.Context, p *fleet.Proxy, metric, label string) (sum float64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, settle)
	defer cancel()
	var body []byte
	err := testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) (err error) {
		_, body, err = fleet.Get(ctx, p.URL("/metrics"))
		return err
	})
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(body)) {
		if strings.HasPrefix(line, metric+"{") && strings.Contains(line, label) {
			var n float64
			if _, err := fmt.Sscan(line[strings.LastIndexByte(line, ' '):], &n); err != nil {
				return 0, fmt.Errorf("read %q: %w", line, err)
			}
			sum += n
		}
	}
	return sum, nil
}
