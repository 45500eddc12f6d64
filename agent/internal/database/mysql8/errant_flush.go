package mysql8

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/gtid"
)

// firstEventAt is the offset after a binary log's magic number.
const firstEventAt = 4

// eventsPerPage bounds one listing of events, so that each statement is short.
const eventsPerPage = 2000

// SetAdopter gives TakeBack its way to the primary. adopt makes the primary commit an empty transaction for each GTID.
func (s *Server) SetAdopter(adopt func(context.Context, gtid.Set) error) { s.adopter.Store(&adopt) }

// TakeBack ends errant transactions that carry no data. A FLUSH without LOCAL is such a transaction, and takes a GTID
// even under super_read_only (P4). TakeBack proves from the binary log that each errant transaction is a FLUSH, and then
// has the primary adopt their GTIDs. It changes nothing on this server.
func (s *Server) TakeBack(ctx context.Context, sourceState string) error {
	errant, statements, err := s.errantFlushes(ctx, sourceState)
	if err == nil {
		err = fmt.Errorf("%w: no agent passes the GTIDs to the primary", errors.ErrUnsupported)
		if adopt := s.adopter.Load(); adopt != nil {
			err = (*adopt)(ctx, errant)
		}
	}
	if err != nil {
		return fmt.Errorf("take back errant transactions of %s: %w", s.Cfg.Address, err)
	}
	s.Log.Warn("the primary has adopted errant transactions without data: FLUSH LOCAL writes none", "errant", errant.String(), "statements", core.Listed(statements))
	return nil
}

// errantFlushes returns the errant transactions and their statements, if each is a FLUSH.
func (s *Server) errantFlushes(ctx context.Context, sourceState string) (errant gtid.Set, statements []string, err error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return errant, nil, err
	}
	defer c.Close()
	if errant, err = errantSet(ctx, c, sourceState); err != nil {
		return errant, nil, err
	}
	files, err := logsWith(ctx, c, errant)
	if err != nil {
		return errant, nil, err
	}
	// An unlogged transaction comes first, because core.ErrErrantData promises that SaveErrant can save them all.
	unlogged := errant
	for _, f := range files {
		unlogged = unlogged.Minus(f.errant)
	}
	if !unlogged.Empty() {
		return errant, nil, errUnlogged(unlogged)
	}
	for _, f := range files {
		found, err := f.flushes(ctx, c)
		if err != nil {
			return errant, nil, err
		}
		statements = append(statements, found...)
	}
	return errant, statements, nil
}

func errUnlogged(errant gtid.Set) error {
	return fmt.Errorf("%w: %s is not in the binary log any more: what it did is not known", core.ErrErrant, core.Clip(errant.String()))
}

// flushes lists the statements of the file's errant transactions. One that is not adoptable causes core.ErrErrantData.
func (f errantLog) flushes(ctx context.Context, c *core.Session) (statements []string, _ error) {
	var open gtid.Set // an errant transaction whose first event comes next
	for left, at := f.errant, uint64(firstEventAt); !left.Empty(); {
		if open.Empty() {
			at = skipOthers(ctx, f.path, c.KeyFinder(ctx), at, left)
		}
		page, err := f.events(ctx, c, at, eventsPerPage)
		if err != nil {
			return nil, err
		}
		if len(page) == 0 || page[len(page)-1].Uint("End_log_pos") <= at {
			return nil, errUnlogged(left)
		}
		for _, event := range page {
			switch kind, info := event["Event_type"], event["Info"]; {
			case strings.HasPrefix(kind, "Gtid"):
				_, text, _ := strings.Cut(info, "'") // SET @@SESSION.GTID_NEXT= 'UUID:7'
				id, err := gtid.Parse(strings.TrimSuffix(text, "'"))
				if err != nil {
					return nil, fmt.Errorf("%s at %s: %w", f.path, event["Pos"], err)
				}
				open = id.Intersect(left)
			case open.Empty():
			case kind != "Query" || info == "BEGIN":
				return nil, fmt.Errorf("%w: %s changes rows", core.ErrErrantData, open)
			default:
				name, ok := adoptable(info)
				if !ok {
					return nil, fmt.Errorf("%w: %s is %s", core.ErrErrantData, open, core.Verb(info))
				}
				statements, left, open = append(statements, name), left.Minus(open), gtid.Set{}
			}
			at = event.Uint("End_log_pos")
		}
	}
	return statements, nil
}

// skipOthers returns an event's offset, from at on, before which no transaction of wanted begins. It reads only the
// events' headers, which is much faster than the server's listing of a large file. It stops early at whatever it cannot
// read, such as a file without its key, because the server then lists the rest.
func skipOthers(ctx context.Context, path string, keys atrest.Finder, at uint64, wanted gtid.Set) uint64 {
	file, err := atrest.OpenBytes(path, keys)
	if err != nil {
		return at
	}
	defer file.Close()
	var magic [firstEventAt]byte
	if _, err := file.ReadAt(magic[:], 0); err != nil || string(magic[:]) != "\xfebin" {
		return at
	}
	ranges := slices.Collect(wanted.Ranges())
	tagged := slices.ContainsFunc(ranges, func(r gtid.Range) bool { return r.Tag != "" })
	in := bufio.NewReaderSize(io.NewSectionReader(file, int64(at), math.MaxInt64), 1<<20)
	for ctx.Err() == nil {
		event, err := in.Peek(binlogevent.HeaderSize + 1 + 16 + 8)
		if err != nil {
			break
		}
		h := binlogevent.HeaderOf(event)
		kind, size := h.Type, h.Size
		if size < binlogevent.HeaderSize || kind == binlogevent.TaggedGTID && tagged || kind == binlogevent.GTID && names(event[binlogevent.HeaderSize+1:], ranges) {
			break
		}
		if _, err := in.Discard(int(size)); err != nil {
			break
		}
		at += uint64(size)
	}
	return at
}

// names reports whether a binary UUID and number lie in one of the ranges.
func names(id []byte, ranges []gtid.Range) bool {
	n := binary.LittleEndian.Uint64(id[16:])
	return slices.ContainsFunc(ranges, func(r gtid.Range) bool {
		return r.First <= n && n <= r.Last && strings.ReplaceAll(r.UUID, "-", "") == hex.EncodeToString(id[:16])
	})
}

// Adopt commits an empty transaction for each GTID of a set that the server lacks. MySQL accepts such a transaction even
// under super_read_only, so Adopt itself refuses every server except a writable primary whose permit holds.
func (s *Server) Adopt(ctx context.Context, may core.Permit, set gtid.Set) error {
	if !set.IsMySQL() {
		return fmt.Errorf("adopt %s: %w", core.Clip(set.String()), cmp.Or(set.Err(), gtid.ErrMixed))
	}
	for done := false; !done; { // one operation for each, so that a fence waits for one commit at most
		err := s.Change(ctx, "adoption of GTIDs", func(c *core.Session) error {
			defer c.Discard() // gtid_next stays set
			h, err := readHistory(ctx, c)
			if err != nil {
				return err
			}
			for r := range set.Minus(h.logged(nil)).Ranges() {
				id := gtid.Transaction(r.UUID, r.Tag, r.First)
				if r.UUID == h.uuid { // a replica that has the GTID would skip the real transaction (L4)
					return fmt.Errorf("%w: %s has the primary's own UUID", core.ErrErrant, id)
				}
				return commitEmpty(ctx, c, may, id)
			}
			done = true
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func commitEmpty(ctx context.Context, c *core.Session, may core.Permit, id gtid.Set) error {
	if fenced, err := c.ReadOnly(ctx); err != nil || fenced {
		return cmp.Or(err, fmt.Errorf("%w: it is read-only", core.ErrFencedMeanwhile))
	}
	// READ WRITE makes the server check super_read_only once more.
	for _, statement := range []string{"SET SESSION gtid_next='" + id.String() + "'", "START TRANSACTION READ WRITE"} {
		if err := c.Exec(ctx, "begin an empty transaction", statement); err != nil {
			return err
		}
	}
	if err := may.Holds(); err != nil {
		return errors.Join(core.ErrFencedMeanwhile, err)
	}
	return c.Exec(ctx, "commit an empty transaction", "COMMIT")
}
