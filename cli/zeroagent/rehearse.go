package main

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/cli/internal/supervise"
	"github.com/zerokeeper/zero/transport/api"
)

// rehearse adds what the flags turn on to the agent's rehearsal.
func (h *host) rehearse(o *options, recipient *clone.Recipient) {
	more := agent.Rehearsed{Secrets: map[string]func() (string, error){"--replication-password-ref": o.secret(o.replPass)}}
	for flag, secret := range map[string]*daemon.Secret{
		"--peer-token-ref": &o.peerToken, "--lend-token-ref": &o.lendToken, "--clone-token-ref": &o.clone.token,
		"--clone-external-secret-ref": &o.clone.secret, "--clone-init-password-ref": &o.clone.initPassword, "--grpc-token-ref": &o.grpc.token,
	} {
		if secret.Given() {
			more.Secrets[flag] = o.token(secret)
		}
	}
	if login := o.backupLogin(); o.backup.password != "" && (o.canDonate() || o.canBackup()) {
		more.BackupUser, more.BackupPassword = login.User, login.Password
	}
	if o.canDonate() || o.clone.start != "" {
		more.Clone = (&clone.Readiness{Server: h.db, StartCommand: o.clone.start, StopCommand: o.clone.stop}).Check
	}
	if o.canClone() {
		more.TryDonor = recipient.TryMember
	}
	if o.listen != "" {
		more.TryPeer = func(ctx context.Context, peer api.Peer) error { return h.tryPeer(ctx, o, peer) }
	}
	more.EndLockout = o.endLockout()
	h.agent.Rehearse(more)
}

// endLockout returns the command that restores zero's accounts without a login. An installation by hand has none.
func (o *options) endLockout() string {
	switch {
	case supervise.Runs(o.data):
		return o.clone.stop + " && " + o.clone.start
	case setup.Installed(o.data):
		return "zeroctl repair lockout"
	}
	return ""
}

var errTokenKept = errors.New("the token was not sent")

// tryPeer logs in to another agent over a new connection. A login without certificates sends the token in clear.
// So with a token that also opens the donor, that login only connects, and the trial of the donor proves the token.
func (h *host) tryPeer(ctx context.Context, o *options, peer api.Peer) error {
	var sent func() (string, error)
	if read := o.token(&o.peerToken); read != nil {
		sent = func() (string, error) {
			token, err := read()
			if err == nil && o.opensDonor(token) {
				return "", errTokenKept
			}
			return token, err
		}
	}
	peers := o.network.Peers(link.Caller{Hello: h.agent.Hello()}, sent)
	defer peers.Close()
	switch err := peers.Try(ctx, peer); {
	case errors.Is(err, errTokenKept):
		return nil
	case err != nil:
		return err
	}
	return h.agents.Connect(ctx, peer) // ready for the first round of failsafe
}
