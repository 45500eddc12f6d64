package history

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Describe returns the mark of a server of either flavour. The caller adds a Time from before this call. files are the server's.
func Describe(ctx context.Context, server *mysql.Server, files *mysql.BinlogFiles) (Mark, error) {
	if server.Flavor() != mysql.MySQL {
		p, err := server.Provenance(ctx)
		if err != nil || server.Flavor() != mysql.MySQL { // that may have been the first connection
			return Mark{Server: server.Address(), ServerID: p.ServerID, State: p.State}, err
		}
	}
	paths, err := files.List(ctx) // first, so that Purged has at least what precedes the oldest path
	if err != nil {
		return Mark{}, err
	}
	end, err := files.Committed(ctx)
	m := Mark{Server: server.Address(), ServerID: end.ServerID, ServerUUID: end.ServerUUID, State: end.Executed, Purged: end.Purged}
	if len(paths) > 0 {
		m.Began = began(paths[0], mysql.KeyFinder(ctx, server))
	}
	return m, err
}

// began returns when a file was created at the latest, or zero. The archive reports an unreadable file.
func began(path string, keys atrest.Finder) time.Time {
	file, err := atrest.Open(path, keys)
	if err != nil {
		return time.Time{}
	}
	defer file.Close()
	info, err := file.Stat()
	r, unreadable := binlog.NewReader(file.All())
	if err != nil || unreadable != nil {
		return time.Time{}
	}
	created, own := r.Created()
	first, err := r.Peek()
	// The session that rotates the log can set the file's date.
	if created.After(info.ModTime()) || err == nil && first.MySQL.Writer == own && created.After(first.Time) {
		return time.Time{}
	}
	return created
}
