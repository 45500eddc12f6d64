package rpc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/trust"
)

// gate authenticates and counts calls. A method counts as a change unless public or readOnly names it.
type gate struct {
	Access
	log    hclog.Logger
	calls  *prometheus.CounterVec
	record func(api.Event)

	warned atomic.Int64 // when a refusal was last logged, in unix seconds
}

func newGate(cfg Config) *gate {
	calls := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "zero_rpc_calls_total", Help: "Finished gRPC calls."}, []string{"method", "code"})
	cfg.Registry.MustRegister(calls)
	return &gate{Access: cfg.Access, log: cfg.Logger, calls: calls, record: cfg.Record}
}

func public(method string) bool {
	return strings.HasPrefix(method, "/grpc.health.") || strings.HasPrefix(method, "/grpc.reflection.")
}

func readOnly(method string) bool {
	return method == agentpb.TaskService_CloneStatus_FullMethodName || method == agentpb.TaskService_BinlogStatus_FullMethodName
}

func (g *gate) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (answer any, err error) {
	if err = g.admit(ctx, info.FullMethod); err == nil {
		g.recordCall(ctx, info.FullMethod, "started", nil)
		answer, err = next(ctx, req)
	}
	g.recordCall(ctx, info.FullMethod, "ok", err)
	g.calls.WithLabelValues(info.FullMethod, status.Code(err).String()).Inc()
	return answer, err
}

func (g *gate) stream(service any, s grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
	if err = g.admit(s.Context(), info.FullMethod); err == nil {
		err = next(service, s)
	}
	g.calls.WithLabelValues(info.FullMethod, status.Code(err).String()).Inc()
	return err
}

func (g *gate) admit(ctx context.Context, method string) error {
	if public(method) || readOnly(method) && !g.guarded() && g.loopback() {
		return nil
	}
	caller, _ := peer.FromContext(ctx) // every served call has a peer
	name, err := g.identify(ctx, caller, method)
	if err != nil && g.mayWarn() {
		g.log.Warn("refused a call", "method", method, "from", caller.Addr, "reason", status.Convert(err).Message())
	}
	if err == nil && !readOnly(method) {
		g.log.Info("called", "method", method, "from", caller.Addr, "by", name) // never the request, which may hold keys
	}
	return err
}

// mayWarn lets one refusal a minute into the log.
func (g *gate) mayWarn() bool {
	now, last := time.Now().Unix(), g.warned.Load()
	return now-last > 60 && g.warned.CompareAndSwap(last, now)
}

// identify names a caller whose token or certificate allows the method.
func (g *gate) identify(ctx context.Context, caller *peer.Peer, method string) (name string, err error) {
	err = g.byToken(ctx)
	info, secure := caller.AuthInfo.(credentials.TLSInfo)
	if err == nil || !secure || len(info.State.PeerCertificates) == 0 {
		return "token", err
	}
	chain := info.State.PeerCertificates
	if g.CA != "" {
		if err = g.byCertificate(chain); err == nil {
			return chain[0].Subject.String(), nil
		}
	}
	if _, unnamed := trust.IdentityOf(chain[0].Raw); !g.enrolled() || unnamed != nil {
		return "", err
	}
	return g.byIdentity(&info.State, method)
}

// byIdentity reads the roster for every call, so that a revocation also stops open connections.
func (g *gate) byIdentity(state *tls.ConnectionState, method string) (name string, _ error) {
	switch id, ends, err := g.Trust.PeerUntil(state); {
	case err != nil:
		return "", status.Error(codes.Unauthenticated, err.Error())
	case id.Role != api.RoleOperator && (id.Role != api.RoleViewer || !readOnly(method)):
		return "", status.Errorf(codes.PermissionDenied, "%s %s may not make this call: use an operator's identity", id.Role, id.Name)
	case time.Now().After(ends): // no write depends on this port, so it may trust its clock
		return "", status.Errorf(codes.Unauthenticated, "the certificate of %s %s expired at %s: get a new one", id.Role, id.Name, ends.UTC().Format(time.RFC3339))
	default:
		return id.Role + " " + id.Name, nil
	}
}

func (g *gate) byToken(ctx context.Context) error {
	switch {
	case g.Token != nil:
	case g.CA != "":
		return status.Error(codes.Unauthenticated, "this call needs a client certificate")
	case g.enrolled():
		return status.Error(codes.Unauthenticated, "this call needs TLS, with an identity file of the fleet as the client certificate")
	default:
		return status.Error(codes.Unauthenticated, "the agent knows no credentials for this call: give it a join file, --grpc-token-ref or --grpc-tls-ca")
	}
	scheme, got, _ := strings.Cut(strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), ","), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return status.Error(codes.Unauthenticated, `this call needs the metadata "authorization: Bearer TOKEN"`)
	}
	want, err := g.Token()
	if err != nil || want == "" {
		return status.Error(codes.Unavailable, "the agent cannot read its token: check --grpc-token-ref")
	}
	if !auth.SameToken(want, got) {
		return status.Error(codes.Unauthenticated, "wrong token")
	}
	return nil
}

// byCertificate reads the CA for every call, so that a replaced CA or an expiry also stops open connections.
func (g *gate) byCertificate(chain []*x509.Certificate) error {
	roots, err := auth.ReadCA(g.CA)
	if err != nil {
		return status.Error(codes.Unavailable, "the agent cannot read its CA: check --grpc-tls-ca")
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, cert := range chain[1:] {
		options.Intermediates.AddCert(cert)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return status.Errorf(codes.Unauthenticated, "client certificate: %v", err)
	}
	return nil
}
