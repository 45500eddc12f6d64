package main

import (
	"context"
	"errors"
	"os"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/storage"
	"github.com/zerokeeper/zero/transport/api"
)

// ownUsers names zero's accounts on the server.
func (o *options) ownUsers() []string {
	return []string{o.user, o.replUser, o.backup.user, probeUser, mysql.CloneUser, mysql.VerifyUser}
}

// openRewinds lets the keepers rewind the server. Even an agent without the settings must finish an interrupted rewind.
func (h *host) openRewinds(o *options, clones *clone.Recipient, binlogs *backup.Binlogs) error {
	w, err := clones.OpenRewinder(clone.RewindConfig{
		Binlogs: binlogs, Users: o.ownUsers(), Logger: h.Log.Named("rewind"),
		Identities: func(ref string) (string, error) { return storage.ReadIdentities(ref, os.LookupEnv) },
		Suspend:    h.agent.SuspendForRewind, Admit: h.agent.AdmitRewound, Abandoned: h.agent.Abandoned,
		Admins: o.localAdmins, Repository: o.otherRepository,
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
	agent.Serve(h.agent, api.RewindArchive, refusing(w.Archive), "id")
	agent.Serve(h.agent, api.RewindSwap, refusing(w.Swap), "id")
	agent.Serve(h.agent, api.RewindCommit, refusing(w.Commit), "id")
	agent.Serve(h.agent, api.RewindCancel, refusing(w.Cancel), "id")
	var login *mariabackup.Login
	if o.backup.password != "" {
		login = new(o.backupLogin())
	}
	agent.Answer(h.agent, api.DonorInspect, func(ctx context.Context, _ struct{}) (api.CloneInspection, error) {
		found, err := w.InspectDonor(ctx, login)
		return found, rewindRefusal(err)
	})
	agent.Answer(h.agent, api.RecipientInspect, clones.Inspect, "donor")
	if !o.canClone() { // a policy can bring the storage later
		return nil
	}
	agent.Serve(h.agent, api.RewindRestore, refusing(w.Restore), "id", "hostGroup")
	agent.Serve(h.agent, api.SiteStageCopy, refusing(w.Copy), "id", "hostGroup")
	agent.Answer(h.agent, api.RewindInspect, func(ctx context.Context, order api.RewindRestoreRequest) (api.RewindPreview, error) {
		preview, err := w.Inspect(ctx, order)
		return preview, rewindRefusal(err)
	}, "hostGroup")
	return nil
}

// localAdmins names the users with which the agent, an operator or the server's package logs in on this host.
func (o *options) localAdmins() ([]string, error) {
	inherited, err := mysql.InheritedAdmin(o.data)
	return []string{o.dba.user, inherited.User, "root", "debian-sys-maint"}, err
}

// otherRepository opens the storage of the other site's policy. None of this agent's backup settings apply to it.
func (o *options) otherRepository(order api.BackupOrder) (a backup.Archive, err error) {
	settings := new(storage.Settings).Under(order)
	if a.Keys, err = settings.Keys(os.LookupEnv); err != nil {
		return a, err
	}
	a.Store, err = settings.Open(os.LookupEnv, o.dev)
	return a, err
}

func refusing[B any](obey func(context.Context, B) error) func(context.Context, B) error {
	return func(ctx context.Context, order B) error { return rewindRefusal(obey(ctx, order)) }
}

// rewindRefusal is refusal for errors that may have their code already.
func rewindRefusal(err error) error {
	if _, coded := errors.AsType[*api.Error](err); coded {
		return err
	}
	return refusal(err)
}
