package rpc

import (
	"context"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
)

type taskService struct {
	agentpb.UnimplementedTaskServiceServer
	clones  Clones
	binlogs Binlogs
}

// CloneStatus describes the running or the last clone.
func (s taskService) CloneStatus(context.Context, *agentpb.CloneStatusRequest) (*agentpb.CloneProgress, error) {
	return progress(s.clones.Status()), nil
}

// CancelClone does not wait until the clone has ended.
func (s taskService) CancelClone(_ context.Context, req *agentpb.CancelCloneRequest) (*agentpb.CloneProgress, error) {
	err := s.clones.Cancel(req.Id)
	return progress(s.clones.Status()), failure(err)
}

// BinlogStatus describes the running or the last job, and the continuous archive.
func (s taskService) BinlogStatus(context.Context, *agentpb.BinlogStatusRequest) (*agentpb.BinlogStatusResponse, error) {
	now := s.binlogs.Status()
	return &agentpb.BinlogStatusResponse{Job: job(now.Job), Continuous: now.Continuous, Archived: now.Archived, Lag: durationpb.New(now.Lag), Error: text(now.Error)}, nil
}
