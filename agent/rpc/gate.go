package rpc

import (
	"context"
	"crypto/x509"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/transport/auth"
)

// gate authenticates and counts calls. A method counts as a change unless public or readOnly names it.
type gate struct {
	Access
	log   hclog.Logger
	calls *prometheus.CounterVec
}

func newGate(cfg Config) *gate {
	calls := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "zero_rpc_calls_total", Help: "Finished gRPC calls."}, []string{"method", "code"})
	cfg.Registry.MustRegister(calls)
	return &gate{cfg.Access, cfg.Logger, calls}
}

func public(method string) bool {
	return strings.HasPrefix(method, "/grpc.health.") || strings.HasPrefix(method, "/grpc.reflection.")
}

func readOnly(method string) bool {
	return method == agentpb.TaskService_CloneStatus_FullMethodName || method == agentpb.TaskService_BinlogStatus_FullMethodName
}

func (g *gate) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (answer any, err error) {
	if err = g.admit(ctx, info.FullMethod); err == nil {
		answer, err = next(ctx, req)
	}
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
	if public(method) || readOnly(method) && !g.guarded() {
		return nil
	}
	if !g.guarded() {
		return status.Error(codes.Unauthenticated, "this call changes the server, and the agent knows no credentials: set --grpc-token-ref or --grpc-tls-ca")
	}
	caller, _ := peer.FromContext(ctx) // every served call has a peer
	name, err := "token", g.byToken(ctx)
	if info, secure := caller.AuthInfo.(credentials.TLSInfo); err != nil && secure && len(info.State.PeerCertificates) > 0 {
		chain := info.State.PeerCertificates
		name, err = chain[0].Subject.String(), g.byCertificate(chain)
	}
	if err == nil && !readOnly(method) {
		g.log.Info("called", "method", method, "from", caller.Addr, "by", name) // never the request, which may hold keys
	}
	return err
}

func (g *gate) byToken(ctx context.Context) error {
	if g.Token == nil {
		return status.Error(codes.Unauthenticated, "this call needs a client certificate")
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
