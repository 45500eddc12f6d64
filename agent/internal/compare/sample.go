package compare

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// maxSampleBytes bounds a Sample's memory.
const maxSampleBytes = 32 << 20

var errSampleFull = errors.New("the time or the memory for the primary's checksums was used up; the next restore test begins with other tables")

// Sample has checksums of a live primary's rows. A drill compares each with the restored rows, while its replay passes the
// position at which that checksum was read. A Sample holds keys of users' rows.
type Sample struct {
	Began      time.Time
	Tables     []SampledTable
	Chunks     []Chunk // in the order of their positions
	Uncompared []api.Uncompared
}

// SampledTable is a table, in the shape that it had when some chunks were read.
type SampledTable struct {
	Name   string // DATABASE.NAME
	Select string // the query for a checksum, without its condition
}

// Chunk is the checksum of a range of keys, from one snapshot. No server tells a snapshot's GTIDs cheaply, so two positions
// enclose it. Before may include up to Committing transactions that were logged, but not visible yet.
type Chunk struct {
	Table         int // an index of Tables
	Where, Keys   string
	Sum           sum
	Before, After string
	Committing    int
}

// TakeSample reads the checksums of a group's primary, with pauses, for at most limit.
func TakeSample(ctx context.Context, logins Logins, primary string, limit time.Duration) (*Sample, error) {
	s := &server{address: primary}
	defer s.close(ctx, logins)
	if err := s.open(ctx, logins); err != nil {
		return nil, err
	}
	return takeSample(ctx, s, limit)
}

// TakeSampleOn is TakeSample in an operator's session, whose settings it changes.
func TakeSampleOn(ctx context.Context, conn *sql.Conn, primary string, limit time.Duration) (*Sample, error) {
	s := &server{address: primary, conn: conn}
	if err := s.prepare(ctx); err != nil {
		return nil, err
	}
	return takeSample(ctx, s, limit)
}

type sampler struct {
	Sample
	primary *server
	pace    pace
	ends    time.Time
	bytes   int
}

func takeSample(ctx context.Context, s *server, limit time.Duration) (*Sample, error) {
	tables, err := tablesToSample(ctx, s)
	if err != nil {
		return nil, err
	}
	m := &sampler{Sample: Sample{Began: time.Now()}, primary: s, pace: pace{percent: defaultPercent, since: time.Now()}, ends: time.Now().Add(limit)}
	var over error
	for _, o := range tables {
		if err = over; err == nil {
			err = m.table(ctx, o)
		}
		if endsSlice(err) || errors.Is(err, errSampleFull) {
			over = err
		}
		if err != nil {
			m.Uncompared = append(m.Uncompared, api.Uncompared{Table: o.String(), Reason: reason(err)})
		}
	}
	return &m.Sample, ctx.Err()
}

// tablesToSample lists the primary's tables in a random order, so that drills with too little time take turns.
func tablesToSample(ctx context.Context, s *server) (tables []object, _ error) {
	ordered, err := s.row(ctx, s.pick("SELECT 1", "SELECT @@binlog_order_commits"))
	if err = cmp.Or(err, s.stillPrimary(ctx)); err != nil {
		return nil, err
	}
	if ordered[0] != "1" {
		return nil, fmt.Errorf("%s has binlog_order_commits=OFF, so its snapshots match no position of its binary log", s.address)
	}
	schemas, err := s.schemas(ctx)
	for i := 0; err == nil && i < len(schemas); i++ {
		err = persist(ctx, func() error {
			entries, err := s.list(ctx, listTablesAndViews, schemas[i])
			for _, e := range entries {
				if e.Kind == kindTable {
					tables = append(tables, e.object)
				}
			}
			return err
		})
	}
	rand.Shuffle(len(tables), func(i, j int) { tables[i], tables[j] = tables[j], tables[i] })
	return tables, err
}

// table reads all chunks of a table. After DDL it goes on where it was, unless the key has changed.
func (m *sampler) table(ctx context.Context, o object) error {
	var after point
	var along string
	return persist(ctx, func() error {
		t, err := m.primary.describe(ctx, o)
		if err != nil || !t.exists() {
			return err
		}
		m.Tables = append(m.Tables, SampledTable{Name: o.String(), Select: t.sumQuery("")})
		switch {
		case t.rowless():
			return nil
		case t.engine == "memory":
			return errors.New("no backup has the rows of a MEMORY table")
		case t.readable() != nil:
			return t.readable()
		case along != digest(t.key):
			along, after = digest(t.key), ""
		}
		for size := firstChunk; ; {
			if err := m.pace.pause(ctx); err != nil {
				return err
			}
			began := time.Now()
			if began.After(m.ends) || m.bytes > maxSampleBytes {
				return errSampleFull
			}
			switch upTo, err := m.chunk(ctx, t, after, size); {
			case isOneOf(err, timedOut) && (!t.keyed() || size == 1):
				return t.tooSlow()
			case isOneOf(err, timedOut):
				size = max(1, size/8)
			case err != nil || upTo == "":
				return err
			default:
				after, size = upTo, nextSize(size, time.Since(began))
			}
		}
	})
}

// chunk adds the checksum of the next rows, and returns their last key.
func (m *sampler) chunk(ctx context.Context, t *table, after point, size int) (upTo point, err error) {
	s := m.primary
	if upTo, err = t.border(ctx, s, after, size); err != nil {
		return "", err
	}
	c := Chunk{Table: len(m.Tables) - 1, Where: t.key.between(after, upTo)}
	if after != "" {
		c.Keys = fmt.Sprintf(" after %s = %s", t.key.names(), t.key.show(after))
	}
	if upTo != "" {
		c.Keys += fmt.Sprintf(" up to %s = %s", t.key.names(), t.key.show(upTo))
	}
	err = c.read(ctx, s, t)
	if err = cmp.Or(err, s.release(ctx), s.stillPrimary(ctx)); err != nil {
		return "", err
	}
	m.Chunks, m.bytes = append(m.Chunks, c), m.bytes+len(c.Where+c.Keys+c.Before+c.After)
	return upTo, nil
}

// read fills in the checksum and its positions. It leaves a transaction open.
func (c *Chunk) read(ctx context.Context, s *server, t *table) (err error) {
	if err := s.exec(ctx, "SET "+idleShort, "START TRANSACTION READ ONLY"); err != nil {
		return err
	}
	if c.Before, err = s.position(ctx); err != nil {
		return err
	}
	// Commits become visible in the order of the binary log, and each one that waits, as for a replica, has a running thread.
	running, err := s.row(ctx, "SHOW GLOBAL STATUS LIKE 'Threads_running'")
	if err != nil {
		return err
	}
	if c.Committing, err = strconv.Atoi(running[1]); err != nil {
		return err
	}
	if !t.transactional() { // the read itself locks the table
		if c.Sum, err = t.sum(ctx, s, c.Where); err == nil {
			c.After, err = s.position(ctx)
		}
		return err
	}
	// The first read takes the metadata lock and then the snapshot, so no DDL comes between them.
	if err := s.exec(ctx, "SELECT 1 FROM "+t.name+" LIMIT 1"); err != nil {
		return err
	}
	if c.After, err = s.position(ctx); err == nil {
		c.Sum, err = t.sum(ctx, s, c.Where)
	}
	return err
}

// Difference says how a chunk's rows in a private server differ from the primary's, or returns "". It has no time limit, because
// that server's cache is cold and nobody waits for its locks.
func (m *Sample) Difference(ctx context.Context, conn *sql.Conn, c Chunk) (_ string, err error) {
	if _, err := conn.ExecContext(ctx, "SET @zero_mode=@@sql_mode, @zero_zone=@@time_zone, "+printAlike); err != nil {
		return "", err
	}
	defer func() {
		_, undone := conn.ExecContext(ctx, "SET sql_mode=@zero_mode, time_zone=@zero_zone")
		err = cmp.Or(err, undone)
	}()
	var got sum
	t := m.Tables[c.Table]
	switch err := conn.QueryRowContext(ctx, t.Select+c.Where).Scan(&got.Rows, &got.Hash); {
	case isOneOf(err, disturbed): // the table, a column or the index is missing
		return t.Name + ": " + reason(err), nil
	case err != nil:
		return "", fmt.Errorf("read the checksum of %s: %w", t.Name, err)
	case got.Rows != c.Sum.Rows:
		return fmt.Sprintf("%s has %d rows%s, and the primary had %d", t.Name, got.Rows, c.Keys, c.Sum.Rows), nil
	case got != c.Sum:
		return t.Name + " has other values" + c.Keys, nil
	}
	return "", nil
}
