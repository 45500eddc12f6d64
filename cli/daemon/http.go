package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/zerokeeper/zero/cli/internal/localnet"
	"github.com/zerokeeper/zero/transport/newcomers"
)

// Limits of the HTTP port, which serves only operators and monitoring.
const (
	httpConns        = 256
	httpSourceConns  = 32 // of one source, before they show a token
	httpHeaderBytes  = 16 << 10
	httpHeaderTime   = 5 * time.Second
	httpReadTime     = 30 * time.Second
	httpWriteTime    = 3 * time.Minute // long enough for a CPU profile
	httpIdleTime     = time.Minute
	httpShutdownTime = 2 * time.Second
	metricsInFlight  = 4
	metricsTime      = 10 * time.Second
)

// httpServer is the HTTP port; nil means disabled.
type httpServer struct {
	server *http.Server
	addr   string
	port   net.Listener
	done   sync.WaitGroup
}

// openHTTP binds the address and serves the handler until close. An empty
// address is no port.
func (a App) openHTTP(ctx context.Context, address string, networks localnet.Networks, handler http.Handler, g *guard, log hclog.Logger) (*httpServer, error) {
	if address == "" {
		return nil, nil
	}
	if a.ListenHTTP == nil {
		a.ListenHTTP = func(_ string, open func() (net.Listener, error)) (net.Listener, error) { return open() }
	}
	ln, err := a.ListenHTTP(address, func() (net.Listener, error) { return new(net.ListenConfig).Listen(ctx, "tcp", address) })
	if err != nil {
		return nil, fmt.Errorf("open the HTTP port (--http): %w", err)
	}
	ln = networks.Restrict(address, ln)
	h := &httpServer{addr: ln.Addr().String(), port: ln, server: &http.Server{
		Handler: g.protect(handler), ConnContext: withConn, MaxHeaderBytes: httpHeaderBytes, ReadHeaderTimeout: httpHeaderTime,
		ReadTimeout: httpReadTime, WriteTimeout: httpWriteTime, IdleTimeout: httpIdleTime,
		ErrorLog: log.Named("http").StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}}
	bounded := &httpListener{Listener: ln, tls: g.tlsConfig(), log: g.log, most: httpConns, perSource: httpSourceConns, patience: newcomers.Patience}
	h.done.Go(func() {
		if err := h.server.Serve(bounded); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			log.Error("the HTTP port stopped", "error", err)
		}
	})
	return h, nil
}

// close shuts the port down. Requests in flight get httpShutdownTime.
func (h *httpServer) close() {
	if h == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), httpShutdownTime)
	defer cancel()
	if err := h.server.Shutdown(ctx); err != nil {
		h.server.Close()
	}
	h.done.Wait()
}

// release stops accepting. Accepted connections get one more answer, which Shutdown would deny them.
func (h *httpServer) release() {
	if h != nil {
		_ = h.port.Close() // a listener has nothing to flush
		h.server.SetKeepAlivesEnabled(false)
	}
}

// kill ends the port without waiting for anything.
func (h *httpServer) kill() {
	if h != nil {
		h.server.Close()
	}
}

// frameMux has the handlers that every daemon serves.
func frameMux(log hclog.Logger, h *health, registry *prometheus.Registry, profiles bool) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("/livez", h.handler(true))
	mux.Handle("/readyz", h.handler(false))
	mux.Handle("/loglevel", levelHandler(log))
	mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		Registry: registry, MaxRequestsInFlight: metricsInFlight, Timeout: metricsTime,
		ErrorLog: log.Named("metrics").StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Warn}),
	}))
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(ThisBuild()); err != nil {
			log.Debug("write the version", "error", err)
		}
	})
	if profiles {
		mux.HandleFunc("/debug/pprof/", pprof.Index)
		mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
		mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	}
	return mux
}

// choose routes a request to the mux with the longer matching pattern. The daemon's mux wins a tie.
func choose(daemon, frame *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, ours := frame.Handler(r)
		_, theirs := daemon.Handler(r)
		if ours != "" && len(pathOf(theirs)) < len(pathOf(ours)) {
			frame.ServeHTTP(w, r)
			return
		}
		daemon.ServeHTTP(w, r)
	})
}

// pathOf is a pattern without its method.
func pathOf(pattern string) string {
	if _, path, ok := strings.Cut(pattern, " "); ok {
		return path
	}
	return pattern
}
