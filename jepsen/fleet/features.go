package fleet

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// Features are the proxy's options that change which server connection runs a statement. The zero value is the default configuration.
type Features struct {
	Pool      bool // the host group has "pool: true"
	ReadSplit bool // the application has "read_split: true", and every server may serve reads
}

var (
	featureSets  = []Features{{}, {Pool: true, ReadSplit: true}, {Pool: true}, {ReadSplit: true}}
	featureNames = []string{"none", "pool+split", "pool", "split"}
)

// DrawFeatures returns the features of a seed. Seeds 1 to 4 give both, the pool, the split and none, and then the order repeats.
func DrawFeatures(seed uint64) Features { return featureSets[seed%uint64(len(featureSets))] }

// String is "none", "pool", "split" or "pool+split".
func (f Features) String() string { return featureNames[slices.Index(featureSets, f)] }

// ParseFeatures reads what String wrote.
func ParseFeatures(name string) (Features, error) {
	i := slices.Index(featureNames, name)
	if i < 0 {
		return Features{}, fmt.Errorf("%q names no features: give one of %s", name, strings.Join(featureNames, ", "))
	}
	return featureSets[i], nil
}

// Any reports whether a feature is on.
func (f Features) Any() bool { return f.Pool || f.ReadSplit }

// AwaitUse reads a table in short sessions, until the proxy's metrics show a new use of each feature: a pooled connection that
// was reused, and a read that a replica served. db must lead to that proxy.
//
// Call AwaitUse while clients write little, because on a busy machine the replicas lag behind a load and then serve no reads.
func (f Features) AwaitUse(ctx context.Context, p *Proxy, db *sql.DB, table string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for _, use := range []struct {
		on                   bool
		metric, label, query string
	}{
		{f.Pool, "zero_proxy_pool_requests_total", `result="reused"`, "SELECT @@read_only"}, // a variable keeps a read on the primary
		{f.ReadSplit, "zero_proxy_replica_reads_total", "", "SELECT 1 FROM " + table + " LIMIT 1"},
	} {
		if !use.on {
			continue
		}
		before, err := p.Counted(ctx, use.metric, use.label)
		if err != nil {
			return err
		}
		err = testkit.Poll(ctx, readyInterval, func(context.Context) error {
			if err := queryAndQuit(ctx, db, use.query); err != nil {
				return err
			}
			now, err := p.Counted(ctx, use.metric, use.label)
			if err == nil && now == before {
				err = fmt.Errorf("%s{%s} stays at %v", use.metric, use.label, before)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("%s does not use %s: %w", p.Name(), f, err)
		}
	}
	return nil
}

func queryAndQuit(ctx context.Context, db *sql.DB, query string) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Raw(func(any) error { return driver.ErrBadConn }) // makes db close the connection instead of keeping it
	_, err = conn.ExecContext(ctx, query)
	return err
}

// Counted sums the proxy's samples of a metric whose labels contain a text. It asks again if a starved proxy answers late.
func (p *Proxy) Counted(ctx context.Context, metric, label string) (sum float64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var body []byte
	err := testkit.Poll(ctx, readyInterval, func(ctx context.Context) (err error) {
		_, body, err = Get(ctx, p.URL("/metrics"))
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
