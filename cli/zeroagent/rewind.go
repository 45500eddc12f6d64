package main

import (
	"context"
	"errors"
	"os"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/cli/internal/storage"
	"github.com/zerokeeper/zero/transport/api"
)

// openRewinds lets the keepers rewind the server. Even an agent without the settings must finish an interrupted rewind.
func (h *host) openRewinds(o *options, clones *clone.Recipient, binlogs *backup.Binlogs) error {
	w, err := clones.OpenRewinder(clone.RewindConfig{
		Binlogs: binlogs, Users: []string{o.user, o.replUser, o.backup.user, probeUser}, Logger: h.Log.Named("rewind"),
		Identities: func(ref string) (string, error) { return storage.ReadIdentities(ref, os.LookupEnv) },
		Suspend:    h.agent.SuspendForRewind, Admit: h.agent.AdmitRewound, Abandoned: h.agent.Abandoned,
		Report: func(r api.TaskReport, urgent bool) {
			if urgent {
				h.agent.ReportNow(r)
			} else {
				h.agent.Report(r)
			}
		},
	})
	if err != nil {
		return err
	}
	h.loops = append(h.loops, w.Run)
	for name, obey := range map[string]func(context.Context, api.RewindOrder) error{
		api.RewindArchive: w.Archive, api.RewindSwap: w.Swap, api.RewindCommit: w.Commit, api.RewindCancel: w.Cancel,
	} {
		agent.Serve(h.agent, name, func(ctx context.Context, order api.RewindOrder) error { return rewindRefusal(obey(ctx, order)) }, "id")
	}
	if !o.canBackup() || !o.canClone() {
		return nil
	}
	agent.Serve(h.agent, api.RewindRestore, func(ctx context.Context, order api.RewindRestoreRequest) error {
		return rewindRefusal(w.Restore(ctx, order))
	}, "id", "hostGroup")
	agent.Answer(h.agent, api.RewindInspect, func(ctx context.Context, order api.RewindRestoreRequest) (api.RewindPreview, error) {
		preview, err := w.Inspect(ctx, order)
		return preview, rewindRefusal(err)
	}, "hostGroup")
	return nil
}

// rewindRefusal is refusal for errors that may have their code already.
func rewindRefusal(err error) error {
	if _, coded := errors.AsType[*api.Error](err); coded {
		return err
	}
	return refusal(err)
}
