package node

import (
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	grpctls "google.golang.org/grpc/credentials"

	"github.com/zerokeeper/zero/transport/api"
)

// grpcSite serves the health service. Every other method is a stream that echoes two messages and then ends.
func (r *rig) grpcSite(spec api.TransferSpec, target *terminal, options ...grpc.ServerOption) *health.Server {
	echo := func(_ any, s grpc.ServerStream) error {
		for range 2 {
			var message healthpb.HealthCheckRequest
			if err := s.RecvMsg(&message); err != nil {
				return err
			}
			if err := s.SendMsg(&message); err != nil {
				return err
			}
		}
		return status.Error(codes.Aborted, "enough")
	}
	ln, server, states := r.listen(), grpc.NewServer(append(options, grpc.UnknownServiceHandler(echo))...), health.NewServer()
	healthpb.RegisterHealthServer(server, states)
	r.wg.Go(func() { server.Serve(ln) })
	r.Cleanup(server.Stop)
	spec.TargetAddr = ln.Addr().String()
	r.transfer(spec, target)
	return states
}

func (r *rig) grpcClient(n testNode, host string, secure grpctls.TransportCredentials) *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///"+n.cfg.Address, grpc.WithAuthority(host), grpc.WithTransportCredentials(secure), grpc.WithNoProxy())
	r.must(err)
	r.Cleanup(func() { conn.Close() })
	return conn
}

func TestGRPCIsRoutedByItsHostName(t *testing.T) {
	r := newRig(t)
	a, target := r.node("a"), r.join(r.node("b"))
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	trust := &tls.Config{RootCAs: certified.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}
	for kind, c := range map[string]struct {
		server, client grpctls.TransportCredentials
	}{
		api.TransferHTTP: {insecure.NewCredentials(), insecure.NewCredentials()},
		api.TransferTLS:  {grpctls.NewServerTLSFromCert(&certified.TLS.Certificates[0]), grpctls.NewTLS(trust)},
	} {
		states := r.grpcSite(api.TransferSpec{ID: kind, Kind: kind, ListenAddr: "*.example.com"}, target, grpc.Creds(c.server))
		conn := r.grpcClient(a, "api.example.com", c.client)
		client := healthpb.NewHealthClient(conn)
		if got, err := client.Check(ctx, &healthpb.HealthCheckRequest{}); got.GetStatus() != healthpb.HealthCheckResponse_SERVING {
			t.Fatalf("%s: a call gives %v, %v", kind, got, err)
		}
		if _, err := client.Check(ctx, &healthpb.HealthCheckRequest{Service: "none"}); status.Code(err) != codes.NotFound {
			t.Errorf("%s: an answer of only trailers gives %v", kind, err)
		}
		watch, err := client.Watch(ctx, &healthpb.HealthCheckRequest{})
		r.must(err)
		for _, want := range []healthpb.HealthCheckResponse_ServingStatus{healthpb.HealthCheckResponse_SERVING, healthpb.HealthCheckResponse_NOT_SERVING} {
			if got, err := watch.Recv(); got.GetStatus() != want {
				t.Errorf("%s: the watch gives %v, %v; want %v", kind, got, err, want)
			}
			states.Shutdown()
		}
		both, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/test.Echo/Two")
		r.must(err)
		var echo healthpb.HealthCheckRequest
		for _, text := range []string{"one", "two"} {
			r.must(both.SendMsg(&healthpb.HealthCheckRequest{Service: text}))
			r.must(both.RecvMsg(&echo))
			if echo.Service != text {
				t.Errorf("%s: the echo of %q is %q", kind, text, echo.Service)
			}
		}
		if err := both.RecvMsg(&echo); status.Code(err) != codes.Aborted { // the client has not ended its direction
			t.Errorf("%s: the stream ends with %v", kind, err)
		}
		r.commit(func() { delete(r.rows.Transfers, kind) })
		if _, err := watch.Recv(); err == nil || err == io.EOF || status.Code(err) == codes.DeadlineExceeded {
			t.Errorf("%s: the watch of a deleted transfer ends with %v", kind, err)
		}
	}
	r.transfer(api.TransferSpec{ID: "down", Kind: api.TransferHTTP, ListenAddr: "down.test", TargetAddr: "no address"}, target)
	r.transfer(api.TransferSpec{ID: "closed", Kind: api.TransferHTTP, ListenAddr: "closed.test", AllowFrom: "10.0.0.0/8"}, target)
	for host, want := range map[string]codes.Code{"other.test": codes.Unimplemented, "down.test": codes.Unavailable, "closed.test": codes.PermissionDenied} {
		_, err := healthpb.NewHealthClient(r.grpcClient(a, host, insecure.NewCredentials())).Check(ctx, &healthpb.HealthCheckRequest{})
		if status.Code(err) != want {
			t.Errorf("%s: %v, want %v", host, err, want)
		}
	}
}
