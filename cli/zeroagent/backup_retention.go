package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
)

// admitRetention turns a --backup-retention off that is new, short and unconfirmed. It returns the flag's value if that is
// shorter than the last one in force, and otherwise 0.
func (o *options) admitRetention(log hclog.Logger) (shortened time.Duration) {
	b, files := &o.backup, agent.Files(o.data)
	inForce, err := files.ReadRetention(b.retention)
	if err != nil {
		log.Warn("the earlier --backup-retention is unknown", "error", err)
	}
	if inForce == 0 || b.retention < inForce {
		shortened = b.retention
	}
	if conf.NeedsConfirmation(api.BackupPolicy{Retention: b.retention}, inForce) && b.confirmedRetention != b.retention {
		b.unconfirmed = fmt.Sprintf("the new --backup-retention %v is below one day: correct it, or add --backup-retention-confirmed %[1]v", b.retention)
		b.retention = 0
		log.Warn("no backup expires", "reason", b.unconfirmed)
	} else {
		inForce = b.retention
	}
	if err := files.WriteRetention(inForce); err != nil {
		log.Warn("a restart may forget which --backup-retention is in force", "error", err)
	}
	return shortened
}

// logExpiry says what a shortened --backup-retention deletes, once the agent knows its host group.
func (f *policyFollower) logExpiry(ctx context.Context, retention time.Duration) {
	log := f.host.Log.Named("backup").With("retention", retention)
	for wait.Tick(ctx, policyLook) {
		group, _, err := f.host.agent.Group()
		if err != nil {
			continue
		}
		count, err := f.count(ctx, f.current.Load().options, group, retention)
		if err != nil && ctx.Err() == nil {
			log.Warn("cannot count the backups that the shorter --backup-retention deletes", "error", err)
		} else if count.Expired > 0 {
			log.Warn("once in force, the shorter --backup-retention deletes full backups after the next one", "deletes", count.Expired, "of", count.Backups)
		}
		return
	}
}

// countExpiry answers the leader's question about a policy that is not stored yet.
func (f *policyFollower) countExpiry(ctx context.Context, order api.BackupOrder) (api.ExpiryCount, error) {
	o, err := f.flags.under(order, f.host.Given)
	if err != nil {
		return api.ExpiryCount{}, refusal(err)
	}
	count, err := f.count(ctx, o, order.Policy.HostGroup, order.Policy.Retention)
	return count, refusal(err)
}

// count looks ahead to the next scheduled backup, because the expiry follows that.
func (f *policyFollower) count(ctx context.Context, o *options, group string, retention time.Duration) (api.ExpiryCount, error) {
	if retention <= 0 {
		return api.ExpiryCount{}, errors.New("without a retention no backup expires")
	}
	next := time.Now().Add(-o.backup.offset).Truncate(o.backup.every).Add(o.backup.every + o.backup.offset)
	var count api.ExpiryCount
	err := f.bounded(ctx, o.backup.storage.Location, func(ctx context.Context) error {
		storage, err := o.openStorage()
		if err != nil {
			return err
		}
		defer storage.Close()
		count, err = full.CountExpiry(ctx, backup.Archive{Store: storage, Group: group, Keys: o.backup.keys}, next.Add(-retention))
		return err
	})
	if err != nil {
		return api.ExpiryCount{}, err
	}
	return count, nil
}
