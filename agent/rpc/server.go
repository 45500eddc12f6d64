package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/netutil"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/trust"
)

// Limits of the port. The agent's lease needs the process's memory and file descriptors more than any caller does.
const (
	maxConns   = 128
	maxStreams = 16       // of one connection
	maxMessage = 16 << 10 // bytes of a request, and of its metadata
	handshake  = 5 * time.Second
	idle       = time.Minute // closes a connection without calls, and pings a silent caller
)

// Access says where the port listens and who may call.
type Access struct {
	Address   string                 // host:port
	Token     func() (string, error) // read for every call; nil: no token
	Cert, Key string                 // PEM files; empty: no TLS
	CA        string                 // PEM file with the issuers of client certificates; optional
	// Trust admits the fleet's operators and viewers. Without Cert, its identity also serves TLS. It may be nil.
	Trust *trust.Holder
}

// Validate refuses settings that cannot work, and a port without credentials that other hosts can reach.
func (a Access) Validate() error {
	if _, _, err := net.SplitHostPort(a.Address); err != nil {
		return err
	}
	switch {
	case (a.Cert == "") != (a.Key == ""):
		return errors.New("TLS needs both a certificate and its key")
	case a.CA != "" && a.Cert == "":
		return errors.New("client certificates need TLS: add the port's own certificate and key")
	case !a.guarded() && !a.loopback() && a.Trust == nil:
		return fmt.Errorf("other hosts can reach %s: add a token, a join file or a CA for client certificates, or listen on 127.0.0.1", a.Address)
	}
	_, err := a.tls(hclog.NewNullLogger())
	return err
}

func (a Access) guarded() bool { return a.Token != nil || a.CA != "" }

func (a Access) enrolled() bool {
	_, enrolled := a.Trust.Identity()
	return enrolled
}

func (a Access) loopback() bool {
	host, _, err := net.SplitHostPort(a.Address)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}

// tls returns a configuration that follows changes of the files, or nil without TLS. The handshake only proves that a
// client owns its certificate. The gate verifies the certificate at each call.
func (a Access) tls(log hclog.Logger) (*tls.Config, error) {
	if a.Cert == "" {
		return nil, nil
	}
	own, err := auth.Load(a.Cert, a.Key, log)
	if err != nil {
		return nil, err
	}
	cfg := &tls.Config{GetCertificate: own.Get, MinVersion: tls.VersionTLS12}
	if a.CA != "" {
		cfg.ClientAuth = tls.RequestClientCert
		_, err = auth.ReadCA(a.CA)
		return cfg, err
	}
	asking := cfg.Clone()
	asking.ClientAuth, asking.NextProtos = tls.RequestClientCert, []string{"h2"}
	cfg.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		if a.enrolled() {
			return asking, nil
		}
		return nil, nil
	}
	return cfg, nil
}

// Config configures a Server. Every field but Record is required.
type Config struct {
	Access
	Health   func(context.Context) Health
	Clones   Clones
	Binlogs  Binlogs
	Logger   hclog.Logger
	Registry prometheus.Registerer
	Record   func(api.Event) // gets the start and the end of each call that changes the server; it must not wait
}

// Server is the agent's gRPC port.
type Server struct {
	net.Listener
	grpc *grpc.Server
}

// Listen opens the port. Serve or Close closes it.
func Listen(ctx context.Context, cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	secure, err := cfg.tls(cfg.Logger)
	if err != nil {
		return nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", cfg.Address)
	if err != nil {
		return nil, fmt.Errorf("listen for gRPC: %w", err)
	}
	g := newGate(cfg)
	options := []grpc.ServerOption{
		grpc.UnaryInterceptor(g.unary), grpc.StreamInterceptor(g.stream), grpc.WaitForHandlers(true),
		grpc.MaxConcurrentStreams(maxStreams), grpc.MaxRecvMsgSize(maxMessage), grpc.MaxHeaderListSize(maxMessage), grpc.ConnectionTimeout(handshake),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: idle, Time: idle}),
		// A caller that waits hours for a clone sends pings, which gRPC's default punishes.
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
	}
	if secure != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(secure)))
	} else if cfg.Trust != nil {
		options = append(options, grpc.Creds(optionalTLS{credentials.NewTLS(cfg.Trust.ServerTLS())}))
	}
	if secure == nil && cfg.Token != nil && !cfg.loopback() {
		cfg.Logger.Warn("the gRPC port has no TLS: tokens and access keys cross the network in clear", "address", cfg.Address)
	}
	s := grpc.NewServer(options...)
	healthpb.RegisterHealthServer(s, healthService{health: cfg.Health})
	agentpb.RegisterCloneServiceServer(s, cloneService{clones: cfg.Clones})
	agentpb.RegisterBackupBinlogServiceServer(s, binlogService{binlogs: cfg.Binlogs})
	agentpb.RegisterTaskServiceServer(s, taskService{clones: cfg.Clones, binlogs: cfg.Binlogs})
	reflection.Register(s)
	return &Server{Listener: netutil.LimitListener(listener, maxConns), grpc: s}, nil
}

// Serve answers calls until ctx ends. It then cuts all connections at once, because the next agent must take over the
// lease.
func (s *Server) Serve(ctx context.Context) error {
	defer s.grpc.Stop()
	defer context.AfterFunc(ctx, s.grpc.Stop)()
	if err := s.grpc.Serve(cutting{s.Listener, ctx}); ctx.Err() == nil {
		return err
	}
	return nil
}

// cutting is a listener whose connections close when ctx ends. gRPC's Stop alone waits for unfinished handshakes.
type cutting struct {
	net.Listener
	ctx context.Context
}

// Accept returns the next connection.
func (l cutting) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &cutConn{conn, context.AfterFunc(l.ctx, func() { conn.Close() })}, nil
}

type cutConn struct {
	net.Conn
	forget func() bool
}

// Close closes the connection.
func (c *cutConn) Close() error {
	c.forget()
	return c.Conn.Close()
}
