package main

import (
	"cmp"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/cli/internal/supervise"
	"github.com/zerokeeper/zero/transport/api"
)

// rotated returns the passwords that replace those of a container's read-only files.
func (o *options) rotated() (own, replication string) {
	if !supervise.InVolume(o.data, o.socket) { // elsewhere no login may wait for the disk of --data
		return "", ""
	}
	// A fence must still try the reference. The agent's start and the next order report the error.
	own, replication, _ = agent.Files(o.data).RotatedPasswords()
	return own, replication
}

// agentPassword reads the password of --user. Every login calls it, so a rotation needs no restart.
func (o *options) agentPassword() (string, error) {
	if password, _ := o.rotated(); password != "" {
		return password, nil
	}
	return o.secret(o.password)()
}

// replicationPassword is agentPassword for --replication-user.
func (o *options) replicationPassword() (string, error) {
	if _, password := o.rotated(); password != "" {
		return password, nil
	}
	return o.secret(o.replPass)()
}

func (o *options) ownPasswords() agent.OwnPasswords {
	own := agent.OwnPasswords{Source: api.PasswordsByHand, InUse: func() (string, string, error) {
		password, err1 := o.agentPassword()
		replication, err2 := o.replicationPassword()
		return password, replication, cmp.Or(err1, err2)
	}}
	switch {
	case supervise.Runs(o.data):
		own.Source = api.PasswordsBySupervisor
	case setup.Installed(o.data) && setup.OwnsPasswords(o.password, o.replPass):
		own.Source, own.Replace = api.PasswordsBySetup, setup.WritePasswords
	}
	return own
}
