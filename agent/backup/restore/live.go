package restore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/internal/compare"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

// The primary's checksums are read before a drill, each between two positions. The replay pauses at the first of those, and goes on
// one transaction at a time until the restored rows match. Rows that match nowhere up to the second position differ.

// ErrRows means that the restored rows are not those that the primary had at the same position.
var ErrRows = errors.New("the restored rows differ from the primary's")

const (
	// maxSteps bounds the pauses for one chunk.
	maxSteps = 2000
	// archiveLag is how long a drill waits for an archive that comes no nearer to the checksums' position.
	archiveLag = 15 * time.Second
)

// Checksums describe the rows of a live primary: see Request.Live.
type Checksums = compare.Sample

// ReadChecksums reads a primary's checksums in throttled chunks, for at most limit. It changes the session's settings.
func ReadChecksums(ctx context.Context, conn *sql.Conn, address string, limit time.Duration) (*Checksums, error) {
	return compare.TakeSampleOn(ctx, conn, address, limit)
}

// Comparison is what a drill has compared with the live primary, without finding a difference.
type Comparison struct {
	Tables     int              `json:"tables"` // compared in full
	Rows       uint64           `json:"rows"`
	Uncompared []api.Uncompared `json:"uncompared,omitempty"`
}

// catalog reads the manifests. For live checksums it waits until the archive has their positions, and leaves out the backups
// that were taken after the first.
func (r *Request) catalog(ctx context.Context) (full.Catalog, error) {
	had, moved := uint64(0), time.Now()
	for pauses := (wait.Backoff{Min: 200 * time.Millisecond, Max: archiveLag}); ; {
		c, err := full.Skim(ctx, r.Archive, r.Target.AsOf)
		if err != nil || r.Live == nil || len(r.Live.Chunks) == 0 {
			return c, err
		}
		first, last := positionOf(r.Live.Chunks[0].After), positionOf(r.Live.Chunks[len(r.Live.Chunks)-1].After)
		later := func(m full.Manifest) bool { return earliest(m).After(r.Live.Began) && !first.Covers(m.Set()) }
		if earlier := slices.DeleteFunc(slices.Clone(c.Backups), later); len(earlier) > 0 {
			c.Backups = earlier
		}
		line, _, unknown := c.Survivor()
		if unknown != nil || len(c.Backups) == 0 {
			return c, nil // newPlan explains both
		}
		end := line.Archived().Union(c.Backups[len(c.Backups)-1].Set())
		if n := end.Intersect(last).Count(); n > had {
			had, moved = n, time.Now()
		}
		if end.Covers(last) || time.Since(moved) > archiveLag || !wait.Sleep(ctx, pauses.Next()) {
			return c, context.Cause(ctx)
		}
	}
}

// Summary describes the comparison. The names of tables are optional, because they must not leave an encrypted archive.
func (c *Comparison) Summary(names bool) string {
	text := fmt.Sprintf("%d rows equal the primary's, and %d of %d tables were compared in full", c.Rows, c.Tables, c.Tables+len(c.Uncompared))
	if names && len(c.Uncompared) > 0 {
		text += fmt.Sprintf("; not %s, because %s", c.Uncompared[0].Table, c.Uncompared[0].Reason)
	}
	return text
}

// window is a chunk that has not matched yet.
type window struct {
	compare.Chunk
	stops []int64 // the offsets in the relay log at which it still may; 0 is the backup itself
}

// liveCheck compares one replay with checksums. A nil liveCheck asks for no pause.
type liveCheck struct {
	live        *Checksums
	windows     []*window // by their next stop
	rows        uint64
	uncompared  map[string]string // by table
	differences []string
}

func positionOf(text string) gtid.Set {
	set, err := gtid.Parse(text)
	if err != nil {
		return gtid.Unknown(err)
	}
	return set
}

// newLiveCheck finds each chunk's transactions in the relay log.
func newLiveCheck(ctx context.Context, live *Checksums, c replayRange) (*liveCheck, error) {
	if live == nil {
		return nil, nil
	}
	l := &liveCheck{live: live, uncompared: map[string]string{}}
	for _, u := range live.Uncompared {
		l.uncompared[u.Table] = u.Reason
	}
	file, err := os.Open(c.file)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	log := relayScan{position: c.from.Union(c.unlogged), ends: []int64{0}}
	if c.transactions > 0 {
		if log.reader, err = binlog.NewReader(file); err != nil {
			return nil, err
		}
	}
	for _, chunk := range live.Chunks {
		table, before, after := live.Tables[chunk.Table].Name, positionOf(chunk.Before), positionOf(chunk.After)
		_, early := log.reach(ctx, before)
		between, err := log.reach(ctx, after)
		switch steps := chunk.Committing + between + 1; {
		case early != nil || err != nil:
			return nil, fmt.Errorf("find the checksums' positions in the relay log: %w", errors.Join(early, err))
		case !log.isAt(after):
			l.uncompared[table] = fmt.Sprintf("the restore does not pass %.200s, at which the primary's rows were read", after)
		case steps > maxSteps:
			l.uncompared[table] = fmt.Sprintf("over %d transactions were committed while the primary's rows were read", maxSteps)
		default:
			l.windows = append(l.windows, &window{chunk, slices.Clone(log.ends[max(0, len(log.ends)-steps):])})
		}
	}
	l.sort()
	return l, nil
}

// relayScan reads through a relay log's transactions.
type relayScan struct {
	reader   *binlog.Reader // nil at the end
	position gtid.Set
	ends     []int64 // of the last maxSteps transactions
}

// reach goes on until it has a position or the log ends, and counts the transactions on the way.
func (s *relayScan) reach(ctx context.Context, position gtid.Set) (n int, _ error) {
	for ; s.reader != nil && !s.position.Covers(position) && ctx.Err() == nil; n++ {
		t, err := s.reader.Next()
		if errors.Is(err, io.EOF) {
			s.reader = nil
			break
		} else if err != nil {
			return n, err
		}
		s.position, s.ends = s.position.Union(positionOf(t.ID())), append(s.ends[max(0, len(s.ends)-maxSteps):], t.To)
	}
	return n, context.Cause(ctx)
}

// isAt is false after a failover has lost a part of the position, and for a backup from after it. A MariaDB primary's binary
// log may lack a domain that nobody writes any more.
func (s *relayScan) isAt(position gtid.Set) bool {
	if position.IsMySQL() {
		return s.position.Equal(position)
	}
	return position.Drop(func(id gtid.ID) bool { return s.position.Last(id.Domain) == id }).Empty()
}

func (l *liveCheck) sort() {
	slices.SortStableFunc(l.windows, func(a, b *window) int { return int(a.stops[0] - b.stops[0]) })
}

// next returns the offset of the next pause, or limit if that comes first.
func (l *liveCheck) next(limit int64) int64 {
	if l == nil || len(l.windows) == 0 {
		return limit
	}
	return min(limit, l.windows[0].stops[0])
}

// at compares the chunks that may match while the applier stands at an offset.
func (l *liveCheck) at(ctx context.Context, db session, offset int64) error {
	if l == nil {
		return nil
	}
	for _, w := range l.windows {
		if w.stops[0] > offset {
			break
		}
		difference, err := l.live.Difference(ctx, db.conn, w.Chunk)
		switch {
		case err != nil:
			return err
		case difference == "":
			l.rows, w.stops = l.rows+w.Sum.Rows, nil
		case w.stops[0] < offset:
			l.uncompared[l.live.Tables[w.Table].Name], w.stops = "applying the binary logs did not pause at the position of its checksum", nil
		case len(w.stops) == 1:
			l.differences, w.stops = append(l.differences, difference), nil
		default:
			w.stops = w.stops[1:]
		}
	}
	l.windows = slices.DeleteFunc(l.windows, func(w *window) bool { return len(w.stops) == 0 })
	l.sort()
	const enough = 5 // each further one could cost maxSteps pauses
	if len(l.differences) >= enough {
		return l.failure()
	}
	return nil
}

func (l *liveCheck) failure() error {
	return fmt.Errorf("%w: %s. Run `zeroctl group verify`, and take a full backup from the primary", ErrRows, strings.Join(l.differences, "; "))
}

// result judges a finished replay, whose data has these tables.
func (l *liveCheck) result(restored []Table) (*Comparison, error) {
	if len(l.differences) > 0 {
		return nil, l.failure()
	}
	for _, w := range l.windows {
		l.uncompared[l.live.Tables[w.Table].Name] = "applying the binary logs ended before the position of its checksum"
	}
	sampled := map[string]bool{}
	for _, t := range l.live.Tables {
		sampled[t.Name] = true
	}
	c := &Comparison{Rows: l.rows}
	for _, t := range restored {
		switch name := t.Schema + "." + t.Name; {
		case l.uncompared[name] != "":
		case sampled[name]:
			c.Tables++
		default:
			l.uncompared[name] = "the primary did not show it when its checksums were read"
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.uncompared)) {
		c.Uncompared = append(c.Uncompared, api.Uncompared{Table: name, Reason: l.uncompared[name]})
	}
	return c, nil
}
