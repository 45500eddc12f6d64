package core

import (
	"context"
	"strings"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/api"
)

// LastBinlogFilters returns the binary log's filters, which are fixed at the server's start. The only statement that shows them
// hangs behind stalled commits, so last keeps the latest answer of read.
func (s *Server) LastBinlogFilters(ctx context.Context, last *atomic.Pointer[map[string]string],
	read func(context.Context, *Session) (map[string]string, error)) map[string]string {
	if !s.BinlogEnd.Hangs() {
		ctx, cancel := context.WithTimeout(ctx, PositionTimeout)
		defer cancel()
		if found, err := Ask(ctx, s, s.BinlogEnd, read); err == nil {
			last.Store(&found)
		}
	}
	if known := last.Load(); known != nil {
		return *known
	}
	return nil
}

// BinlogFilters reads the binary log's filters with the statement that shows the log's end.
func (c *Session) BinlogFilters(ctx context.Context, statement string) (map[string]string, error) {
	list, err := c.Query(ctx, strings.ToLower(statement), statement)
	found := map[string]string{}
	for _, r := range list {
		for column, name := range map[string]string{"Binlog_Do_DB": "binlog_do_db", "Binlog_Ignore_DB": "binlog_ignore_db"} {
			if r[column] != "" {
				found[name] = r[column]
			}
		}
	}
	return found, err
}

// ReadEvents fills in a view's events. query has the columns db, name, status, altered in unix seconds, and own, which says that the
// last change was made on this server. It lists no disabled events.
func (c *Session) ReadEvents(ctx context.Context, query string, view *api.ClientView) error {
	list, err := c.Query(ctx, "list events", query)
	for _, r := range list {
		into, name, enabled := &view.Asleep, r["db"]+"."+r["name"], r["status"] == "ENABLED"
		if enabled {
			into = &view.Events
		}
		if len(*into) == api.MaxEvents {
			continue
		}
		*into = append(*into, name)
		if enabled || !r.On("own") { // the time of a dump's load says nothing about the primary
			view.EventMarks.Mark(name, int64(r.Uint("altered")))
		}
	}
	return err
}
