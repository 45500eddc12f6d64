package rpc

import (
	"context"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/rpc/agentpb"
)

// Clones replaces the server's data (package agent/clone's Recipient).
type Clones interface {
	Start(ctx context.Context, req clone.Request) (clone.Status, error)
	Wait(ctx context.Context, id string) (clone.Status, error)
	Cancel(id string) error
	Status() clone.Status
}

type cloneService struct {
	agentpb.UnimplementedCloneServiceServer
	clones Clones
}

// Clone starts a clone, and by default waits for the outcome.
func (s cloneService) Clone(ctx context.Context, req *agentpb.CloneRequest) (_ *agentpb.CloneResponse, err error) {
	want := clone.Request{ID: req.Id, External: req.External, Force: req.Force}
	if !req.External && (req.DonorHost != "" || req.DonorPort != 0) {
		if want.Donor, err = address("donor", req.DonorHost, req.DonorPort); err != nil {
			return nil, err
		}
	}
	now, err := s.clones.Start(ctx, want)
	if err == nil && !req.NoWait {
		now, err = s.clones.Wait(ctx, now.ID)
	}
	return &agentpb.CloneResponse{Status: progress(now)}, failure(err)
}

func progress(s clone.Status) *agentpb.CloneProgress {
	return &agentpb.CloneProgress{
		Id: s.ID, Donor: s.Donor, State: string(s.State), Phase: string(s.Phase), Bytes: s.Bytes, Total: s.Total, Rate: s.Rate,
		Left: durationpb.New(s.Left), Started: timestamp(s.Started), Ended: timestamp(s.Ended), Error: text(s.Error), Gtid: s.GTID, OldDir: text(s.OldDir),
	}
}
