package upstream

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// This file reads the source's binary log, to tell its provider's transactions from the applications'.

const (
	eventsPerQuery = 2000
	maxBookmarks   = 16
	firstEvent     = 4 // the offset in each binary log
)

// logPlace is a place between two transactions of a binary log.
type logPlace struct {
	file   string
	offset uint64
}

// bookmark says that no application's transaction outside a state lies before a place.
type bookmark struct {
	address, state string
	at             logPlace
}

// bookmarks spare a search the start of a log, which may have a gigabyte. The newest is last.
type bookmarks struct {
	mu   sync.Mutex
	list []bookmark
}

func (b *bookmarks) put(mark bookmark) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.list = slices.DeleteFunc(b.list, func(old bookmark) bool { return old.address == mark.address && old.state == mark.state })
	b.list = append(b.list[max(0, len(b.list)-maxBookmarks+1):], mark)
}

func (b *bookmarks) get(address, state string) logPlace {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.IndexFunc(b.list, func(m bookmark) bool { return m.address == address && m.state == state }); i >= 0 {
		return b.list[i].at
	}
	return logPlace{}
}

func (c *Conn) logStatus(ctx context.Context) ([]map[string]string, error) {
	return c.either(ctx, "SHOW BINARY LOG STATUS", "SHOW MASTER STATUS")
}

func (c *Conn) logEnd(ctx context.Context) (logPlace, error) {
	status, err := c.logStatus(ctx)
	if err != nil || len(status) == 0 {
		return logPlace{}, err
	}
	offset, err := strconv.ParseUint(status[0]["Position"], 10, 64)
	return logPlace{status[0]["File"], offset}, err
}

// markedSample is a sample of an outside source from which a later search can start.
func (i *inspection) markedSample(ctx context.Context) (_ sample, committing gtid.Set, _ error) {
	end, err := i.source.logEnd(ctx) // first, so that the sample has all before it
	if err != nil {
		return sample{}, committing, err
	}
	if committing, err = i.source.committing(ctx, i.flavor); err != nil { // such a commit may lie before end
		return sample{}, committing, err
	}
	s, err := i.source.sample(ctx, i.flavor)
	if err == nil && committing.Empty() {
		i.bookmarks.put(bookmark{i.source.Address, s.logged.String(), end})
	}
	return s, committing, err
}

// onlyHousekeeping reports whether the source's own transactions after a state, up to now, change only its provider's tables.
// It is false for a source without a provider, and if the logs are purged.
func (i *inspection) onlyHousekeeping(ctx context.Context, state, origin string) (bool, error) {
	since, err := gtid.ParseState(state)
	if err != nil {
		return false, err
	}
	if hosted, err := i.source.hasProvider(ctx); !hosted {
		return false, err
	}
	end, err := i.source.logEnd(ctx)
	if err != nil {
		return false, err
	}
	logs, err := i.source.rows(ctx, "SHOW BINARY LOGS")
	if err != nil {
		return false, err
	}
	var files []string
	for _, log := range logs {
		files = append(files, log["Log_name"])
	}
	s := &search{inspection: i, since: since, origin: origin, mark: bookmark{i.source.Address, state, i.bookmarks.get(i.source.Address, state)}}
	if !slices.Contains(files, s.mark.at.file) {
		if s.mark.at, err = s.start(ctx, files); err != nil || s.mark.at.file == "" {
			return false, err
		}
	}
	defer func() { i.bookmarks.put(s.mark) }() // also after a timeout, so that the next search goes on
	first, last := slices.Index(files, s.mark.at.file), slices.Index(files, end.file)
	for _, file := range files[first:max(first, last+1)] {
		if clean, err := s.read(ctx, file, end); !clean {
			return false, err
		}
	}
	return last >= first, nil
}

// search is one run of onlyHousekeeping.
type search struct {
	*inspection
	since  gtid.Set
	origin string
	mark   bookmark
	judged bool // the current transaction is the source's own, and is not in since
}

func (c *Conn) events(ctx context.Context, from logPlace, limit int) ([]map[string]string, error) {
	if strings.ContainsAny(from.file, `'\`) {
		return nil, fmt.Errorf("the name of the binary log %q cannot be quoted", from.file)
	}
	return c.rows(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d LIMIT %d", from.file, from.offset, limit))
}

// start returns the start of the newest log that has nothing outside since before it, or nothing.
func (s *search) start(ctx context.Context, files []string) (logPlace, error) {
	for _, file := range slices.Backward(files) {
		head, err := s.source.events(ctx, logPlace{file, firstEvent}, 3)
		if err != nil {
			return logPlace{}, err
		}
		for _, e := range head {
			if e["Event_type"] != "Gtid_list" && e["Event_type"] != "Previous_gtids" {
				continue
			}
			if before, err := gtid.ParseState(strings.Trim(e["Info"], "[]")); err == nil && before.Minus(s.since).From(s.origin).Empty() {
				return logPlace{file, firstEvent}, nil
			}
		}
	}
	return logPlace{}, nil
}

// read reports whether a log is clean from the bookmark on, and moves that along.
func (s *search) read(ctx context.Context, file string, end logPlace) (clean bool, _ error) {
	if s.mark.at.file != file {
		s.mark.at = logPlace{file, firstEvent}
	}
	for next := s.mark.at; ; {
		events, err := s.source.events(ctx, next, eventsPerQuery)
		if err != nil {
			return false, err
		}
		for _, e := range events {
			offset, _ := strconv.ParseUint(e["Pos"], 10, 64) // 0 only makes the next search longer
			if file == end.file && offset >= end.offset {
				s.mark.at = end
				return true, nil
			}
			if e["Event_type"] == "Gtid" {
				s.mark.at.offset, s.judged = max(offset, firstEvent), s.isNew(e["Info"])
			}
			if s.judged && !isHousekeeping(e["Event_type"], e["Info"]) {
				return false, nil
			}
			next.offset, _ = strconv.ParseUint(e["End_log_pos"], 10, 64)
		}
		if len(events) < eventsPerQuery {
			if file == end.file {
				s.mark.at = end
			}
			return true, nil
		}
	}
}

var (
	mariaDBGTID = regexp.MustCompile(`GTID (\d+-\d+-\d+)`)
	mysqlGTID   = regexp.MustCompile(`GTID_NEXT= '([^']+)'`)
)

// isNew reports whether a Gtid event begins a transaction of the source's own outside since. An unreadable one does.
func (s *search) isNew(info string) bool {
	pattern := mariaDBGTID
	if s.flavor == mysql.MySQL {
		pattern = mysqlGTID
	}
	m := pattern.FindStringSubmatch(info)
	if m == nil {
		return true
	}
	id, err := gtid.ParseState(m[1])
	return err != nil || !id.Minus(s.since).From(s.origin).Empty()
}
