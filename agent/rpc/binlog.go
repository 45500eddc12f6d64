package rpc

import (
	"cmp"
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/rpc/agentpb"
)

// Binlogs archives and purges the server's binary logs (package agent/backup's Binlogs).
type Binlogs interface {
	Backup(ctx context.Context, id string, to *store.Config) (backup.Job, error)
	Flush(ctx context.Context, purge bool) (backup.Job, error)
	Status() backup.Status
}

type binlogService struct {
	agentpb.UnimplementedBackupBinlogServiceServer
	binlogs Binlogs
}

// FlushAndBackupBinlog waits for the outcome of a backup.
func (s binlogService) FlushAndBackupBinlog(ctx context.Context, req *agentpb.FlushAndBackupBinlogRequest) (*agentpb.FlushAndBackupBinlogResponse, error) {
	to, err := storage(req)
	if err != nil {
		return nil, err
	}
	done, err := s.binlogs.Backup(ctx, req.BackupId, to)
	return &agentpb.FlushAndBackupBinlogResponse{Job: job(done)}, failure(err)
}

// FlushBinlog waits for the outcome of a flush.
func (s binlogService) FlushBinlog(ctx context.Context, req *agentpb.FlushBinlogRequest) (*agentpb.FlushBinlogResponse, error) {
	done, err := s.binlogs.Flush(ctx, req.Delete)
	return &agentpb.FlushBinlogResponse{Job: job(done)}, failure(err)
}

// storage returns the request's storage, or nil if the request names none. The agent's own keys never complete a request.
func storage(req *agentpb.FlushAndBackupBinlogRequest) (*store.Config, error) {
	if cmp.Or(req.BucketHost, req.BucketName, req.BucketRegion, req.AccessKeyId, req.SecretAccessKey) == "" && req.BucketPort == 0 {
		return nil, nil
	}
	if req.BucketName == "" || req.AccessKeyId == "" || req.SecretAccessKey == "" {
		return nil, status.Error(codes.InvalidArgument, "a request that names a storage needs bucket_host, bucket_name, access_key_id and secret_access_key")
	}
	scheme, port := "http://", int32(80)
	if req.Tls || req.BucketPort == 443 {
		scheme, port = "https://", 443
	}
	endpoint, err := address("bucket", req.BucketHost, cmp.Or(req.BucketPort, port))
	if err != nil {
		return nil, err
	}
	return &store.Config{
		Location: "s3://" + req.BucketName, Endpoint: scheme + endpoint, Region: req.BucketRegion, VirtualHost: req.VirtualHost,
		AccessKeyID: req.AccessKeyId, SecretAccessKey: req.SecretAccessKey,
	}, nil
}

func job(j backup.Job) *agentpb.BinlogJob {
	return &agentpb.BinlogJob{
		Id: j.ID, Storage: text(j.Storage), Phase: j.Phase, Running: j.Running, Error: text(j.Error), Started: timestamp(j.Started), Ended: timestamp(j.Ended),
		Files: int64(j.Files), Bytes: j.Bytes, Stored: j.Stored, LastGtid: j.LastGTID, Purged: int64(j.Purged), Kept: text(j.Kept),
	}
}
