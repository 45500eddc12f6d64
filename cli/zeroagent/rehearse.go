package main

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/link"
)

// rehearse adds what the flags turn on to the agent's rehearsal.
func (h *host) rehearse(o *options, recipient *clone.Recipient) {
	more := agent.Rehearsed{Secrets: map[string]func() (string, error){"--replication-password-ref": o.secret(o.replPass)}}
	for flag, secret := range map[string]*daemon.Secret{
		"--peer-token-ref": &o.peerToken, "--lend-token-ref": &o.lendToken, "--clone-token-ref": &o.clone.token,
		"--clone-external-secret-ref": &o.clone.secret, "--clone-init-password-ref": &o.clone.initPassword,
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
		more.Donor = recipient.TryDonor
	}
	if o.listen != "" {
		more.Peer = func(ctx context.Context, listen string) error { return h.tryPeer(ctx, o, listen) }
	}
	h.agent.Rehearse(more)
}

// tryPeer logs in to another agent over a new connection, because an open one outlives a changed token. The login sends the
// token in clear. So with a token that also opens the donor, tryPeer only connects, and the trial of the donor proves the token.
func (h *host) tryPeer(ctx context.Context, o *options, listen string) error {
	token, err := o.token(&o.peerToken)()
	if err != nil {
		return err
	}
	if o.opensDonor(token) {
		conn, err := o.network.Dial(ctx, listen)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	caller := link.Caller{Keepers: o.keepers, Hello: h.agent.Hello(), MaxConns: 1, Logger: hclog.NewNullLogger()}
	client, err := o.network.Agents(caller, func() (string, error) { return token, nil })
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.Greet(ctx, listen)
	return err
}
