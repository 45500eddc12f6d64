package rpc

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// reasonKey is the trailer that explains an answer of Check.
	reasonKey = "health-reason"
	// watchLook is the pause between two checks for a watcher.
	watchLook = 200 * time.Millisecond
)

// Health says whether the database server can serve.
type Health struct {
	Known   bool // the server answers
	Cloning bool
	mysql.Threads
}

// Serving reports whether nothing is wrong.
func (h Health) Serving() bool { return h == Health{Known: true} }

// Reason explains the health to any caller, so it quotes no error of the server.
func (h Health) Reason() string {
	if h.status() == healthpb.HealthCheckResponse_UNKNOWN {
		return "the agent cannot read the status of the database server"
	}
	return fmt.Sprintf("hasIOThreadError=%t, hasSQLThreadError=%t, isUnderCloning=%t", h.IOError, h.SQLError, h.Cloning)
}

func (h Health) status() healthpb.HealthCheckResponse_ServingStatus {
	switch {
	case h.Serving():
		return healthpb.HealthCheckResponse_SERVING
	case h.Known || h.Cloning:
		return healthpb.HealthCheckResponse_NOT_SERVING
	}
	return healthpb.HealthCheckResponse_UNKNOWN
}

// healthService knows one service, the database server, under the empty name.
type healthService struct {
	healthpb.UnimplementedHealthServer
	health func(context.Context) Health
}

// Check answers every status without an error, because probes drop the answer of a failed call.
func (s healthService) Check(ctx context.Context, req *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	if req.Service != "" {
		return nil, status.Error(codes.NotFound, "unknown service: the database server's health has the empty name")
	}
	h := s.health(ctx)
	return &healthpb.HealthCheckResponse{Status: h.status()}, grpc.SetTrailer(ctx, metadata.Pairs(reasonKey, h.Reason()))
}

// Watch sends the status, and then every change.
func (s healthService) Watch(req *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	ctx := stream.Context()
	for sent := healthpb.HealthCheckResponse_ServingStatus(-1); ; {
		now := healthpb.HealthCheckResponse_SERVICE_UNKNOWN
		if req.Service == "" {
			now = s.health(ctx).status()
		}
		if now != sent {
			if err := stream.Send(&healthpb.HealthCheckResponse{Status: now}); err != nil {
				return err
			}
			sent = now
		}
		if !wait.Sleep(ctx, watchLook) {
			return status.FromContextError(ctx.Err()).Err()
		}
	}
}
