package daemon

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/pprof"
	"sync"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Limits of a debug answer's texts, in bytes. Three packed texts fit into one frame.
const (
	recentBytes = 256 << 10
	textBytes   = 4 << 20
	packedBytes = 100 << 10
)

// Debuggable answers api.DebugFetch, and leaves all other requests to next. role says who asks: api.RoleKeeper on the
// link of an agent or a proxy, and api.RoleOperator on a keeper's port.
func (e *Env) Debuggable(role string, next wire.Handler) wire.Handler {
	judge := access.Judge
	if role == api.RoleKeeper {
		judge = access.JudgeOrder
	}
	fetch := access.Guard(judge, wire.Handlers{api.DebugFetch: rpc.Handle(e.debugFetch, nil)}, e.Log)
	return func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
		if req.Name == api.DebugFetch {
			return fetch(ctx, req)
		}
		return next(ctx, req)
	}
}

func (e *Env) debugFetch(ctx context.Context, _ *rpc.Request[struct{}]) (api.DebugAnswer, error) {
	answer := api.DebugAnswer{Version: ThisBuild().String()}
	if !e.debugging.TryLock() {
		return answer, api.Errorf(api.Busy, "another debug bundle is being collected")
	}
	defer e.debugging.Unlock()
	var stacks bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&stacks, 1); err != nil { // level 2 would show arguments
		return answer, fmt.Errorf("list the goroutines: %w", err)
	}
	scrape, err := http.NewRequestWithContext(ctx, http.MethodGet, "/metrics", nil)
	if err != nil {
		return answer, err
	}
	metrics := page{header: http.Header{}}
	promhttp.HandlerFor(e.Registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}).ServeHTTP(&metrics, scrape)
	var errs [3]error
	answer.Log, errs[0] = pack(e.recent.lines(), true)
	answer.Metrics, errs[1] = pack(metrics.Bytes(), false)
	answer.Goroutines, errs[2] = pack(stacks.Bytes(), false)
	return answer, errors.Join(errs[:]...)
}

// page collects the body of an HTTP answer.
type page struct {
	bytes.Buffer
	header http.Header
}

func (p *page) Header() http.Header { return p.header }
func (p *page) WriteHeader(int)     {}

// pack compresses as many whole lines as fit into packedBytes: the last ones with tail, otherwise the first ones.
func pack(text []byte, tail bool) ([]byte, error) {
	for keep := min(len(text), textBytes); ; keep /= 2 {
		part := text
		if keep < len(text) && tail {
			_, part, _ = bytes.Cut(text[len(text)-keep:], []byte("\n"))
		} else if keep < len(text) {
			part = fmt.Appendf(bytes.Clone(text[:bytes.LastIndexByte(text[:keep], '\n')+1]), "# cut: the whole text has %d bytes\n", len(text))
		}
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := w.Write(part)
		if err = errors.Join(err, w.Close()); err != nil || packed.Len() <= packedBytes {
			return packed.Bytes(), err
		}
	}
}

// recentLog keeps the log's newest lines: at least half of recentBytes. The logger writes one line at a time.
type recentLog struct {
	mu           sync.Mutex
	older, newer []byte
}

func (r *recentLog) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.newer)+len(line) > recentBytes/2 {
		r.older, r.newer = r.newer, r.older[:0]
	}
	r.newer = append(r.newer, line[:min(len(line), recentBytes/2)]...)
	return len(line), nil
}

func (r *recentLog) lines() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append(bytes.Clone(r.older), r.newer...)
}
