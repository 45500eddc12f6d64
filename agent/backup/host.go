package backup

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// host is what jobs and continuous mode share.
type host struct {
	Config
	files    *mysql.BinlogFiles
	metrics  *metrics
	purged   atomic.Value // the gtid.Set at the end of the last file that a job purged, or that is held
	facts    atomic.Value // the logFacts of the last openCurrent
	holding  atomic.Bool  // held files may exist
	behind   atomic.Bool  // held files are known to wait
	replaced atomic.Bool  // the server has another history than in the last round of continuous mode
	draining sync.Mutex   // one goroutine archives the held files
}

func (h *host) uploader(to store.Store, group string) *uploader {
	a := Archive{Store: to, Group: group, Keys: h.Keys}
	return &uploader{Archive: a, server: h.Server.Address(), stored: h.metrics.stored, gap: h.reportGap, unfiltered: h.Unfiltered}
}

// openCurrent opens the file that the server writes.
func (h *host) openCurrent(ctx context.Context) (*logFile, error) {
	end, err := h.files.Committed(ctx)
	if err != nil {
		return nil, err
	}
	facts := h.factsOf(end)
	h.facts.Store(facts)
	return facts.open(end.Path, end.Offset, nil)
}

// openClosed opens a file that next follows. openCurrent must have been called.
func (h *host) openClosed(path, next string) (*logFile, error) {
	facts, _ := h.facts.Load().(logFacts)
	return facts.openClosed(path, next)
}

// listThrough returns the paths of the server's files, oldest first. The last path is current's.
func (h *host) listThrough(ctx context.Context, current *logFile) ([]string, error) {
	paths, err := h.files.List(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.Index(paths, current.Name())
	if i < 0 {
		return nil, fmt.Errorf("%w: the server no longer lists %s", ErrNotNow, current.Name())
	}
	return paths[:i+1], nil
}

// tidy removes segments that a larger one contains. A failure is only logged, because duplicates do no harm, and a bucket
// may forbid deletion.
func (h *host) tidy(ctx context.Context, c *chain, f *logFile, limit int) {
	if err := c.tidy(ctx, f, limit); err != nil && ctx.Err() == nil {
		c.spare = nil
		h.Logger.Warn("cannot remove duplicate binlog segments", "error", err)
	}
}

// reportGap logs and counts a gap in this server's archive. Archiving goes on, because another server's archive may have
// the transactions.
func (h *host) reportGap(why string) {
	h.Logger.Warn("this server's binlog archive has a gap: run zeroctl backup verify", "reason", why)
	h.metrics.failures.WithLabelValues("gap").Inc()
	if h.Gap != nil {
		h.Gap()
	}
}
