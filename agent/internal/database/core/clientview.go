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

// SplitEvents names the enabled events and the others, for a client view. The rows have the columns db, name and status.
func SplitEvents(list []Record) (enabled, asleep []string) {
	for _, r := range list {
		into := &asleep
		if r["status"] == "ENABLED" {
			into = &enabled
		}
		if len(*into) < api.MaxEvents {
			*into = append(*into, r["db"]+"."+r["name"])
		}
	}
	return enabled, asleep
}
