package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	probeTimeout = 10 * time.Second
	maxProbes    = 8 // no context ends a call that hangs on a mounted volume
)

// overriding are the flags that go before a policy's values.
var overriding = []string{
	"backup-storage", "backup-continuous", "backup-every", "backup-offset", "backup-retention", "backup-drill-every", "backup-drill-offset",
	"backup-recipients", "backup-identity-ref", "backup-s3-access-key-id", "backup-s3-credentials", "binlog-retention",
}

// probe carries out one step of the leader's check of a policy.
func (f *policyFollower) probe(ctx context.Context, p api.BackupProbe) (api.BackupVerdict, error) {
	verdict := api.BackupVerdict{Address: f.host.db.Address()}
	if err := f.bounded(ctx, p.Order.Policy.Storage, func(ctx context.Context) error { return f.try(ctx, p) }); err != nil {
		verdict.Problem = fmt.Sprintf("%.1000s", err)
	}
	own := slices.DeleteFunc(slices.Clone(overriding), func(flag string) bool { return !f.host.Given(flag) })
	if p.Step == api.ProbeHost && len(own) > 0 {
		verdict.Notes = []string{"the agent's own settings go before the policy: " + strings.Join(own, ", ")}
	}
	return verdict, nil
}

// bounded returns in time even if call hangs on the storage. After an error, call may still run.
func (f *policyFollower) bounded(ctx context.Context, storage string, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	done := make(chan error, 1)
	select {
	case f.probes <- struct{}{}:
		go func() { done <- call(ctx); <-f.probes }()
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(probeTimeout + time.Second):
		return fmt.Errorf("%s does not answer within %v", storage, probeTimeout)
	}
}

func (f *policyFollower) try(ctx context.Context, p api.BackupProbe) error {
	o, err := f.flags.under(p.Order, f.host.Given)
	if err != nil {
		return err
	}
	s, err := o.openStorage()
	if err != nil {
		return err
	}
	defer s.Close()
	group := p.Order.Policy.HostGroup
	dir := store.Name(group) + "/probes"
	key := func(address string) string { return dir + "/" + store.Name(p.Token+"-"+address) }
	own := key(f.host.db.Address())
	switch p.Step {
	case api.ProbeHost:
		return full.Installed(ctx, f.host.db)
	case api.ProbeWrite:
		if err := store.PutJSON(ctx, s, own, p.Token); err != nil {
			return err
		}
		_, err := s.List(ctx, dir)
		return err
	case api.ProbeRead:
		for _, writer := range p.Writers {
			if err := store.GetJSON(ctx, s, key(writer), new(string)); errors.Is(err, store.ErrNotFound) {
				return fmt.Errorf("%s is not shared: this host does not see what %s has written there; mount one volume on all hosts, or use S3", s, writer)
			} else if err != nil {
				return err
			}
		}
		return nil
	case api.ProbeDelete:
		return s.Delete(ctx, own)
	case api.ProbeOwn:
		if err := f.host.archiveGuard(o).Wrap(s).Delete(ctx, own); err != nil || o.backup.keys.Recipients() != "" {
			return err // Admit would mark the archive as encrypted
		}
		if err = o.backup.keys.Admit(ctx, s, group); errors.Is(err, crypt.ErrPlainText) {
			return fmt.Errorf("the archive in %s is encrypted: give its --key-file, or --recipients none to end the encryption", s)
		}
		return err
	}
	return fmt.Errorf("this agent does not know the step %.32q: upgrade it", p.Step)
}
