package main

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// reportEvery is the pause between two looks at a clone's progress.
const reportEvery = 400 * time.Millisecond

type cloneOptions struct {
	start, stop string
	token       daemon.Secret
	donate      bool
	outside     bool
	beside      bool
	optionFiles bool
	rate        settings.Size
	keepOld     time.Duration

	external             clone.External
	secret, initPassword daemon.Secret
}

func (c *cloneOptions) flags() []settings.Flag {
	c.rate, c.keepOld = clone.DefaultRate, clone.DefaultKeepOld
	c.beside, c.optionFiles = true, true
	return []settings.Flag{
		{Name: "clone-start-command", Value: &c.start, Arg: "command", Usage: "shell command that starts the server; allows restarts and clones of this server, and clones from it with --listen"},
		{Name: "clone-stop-command", Value: &c.stop, Arg: "command", Usage: "shell command that stops the database server (default: the agent sends SIGTERM)"},
		{Name: "clone-donate", Value: &c.donate, Usage: "allow clones from this server without --clone-start-command; needs --listen"},
		{Name: "clone-donate-outside", Value: &c.outside, Usage: "with mTLS required, still give a clone to whoever proves --clone-token-ref, without a permit of the keepers"},
		{Name: "clone-token-ref", Value: &c.token, Arg: "reference", Usage: "token that protects clones while one side has no identity in the fleet: ${file:/path} or ${env:NAME} (default: --peer-token-ref, which failsafe sends in clear)"},
		{Name: "clone-rate", Value: &c.rate, Usage: "most data to donate per second"},
		{Name: "clone-beside", Value: &c.beside, Former: "false", Usage: "keep a MySQL server's data until its clone is complete; where that is not possible, a cancel needs --force"},
		{Name: "check-option-files", Value: &c.optionFiles, Former: "false", Usage: "warn, and refuse to restart the server, if my.cnf would start it writable, replicating or acknowledging"},
		{Name: "clone-keep-old", Value: &c.keepOld, Usage: "how long to keep the data that a clone replaced"},
		{Name: "clone-external-donor", Value: &c.external.Address, Arg: "host:port", Usage: "donor outside the group: the --listen address of a MariaDB server's agent, or a MySQL server"},
		{Name: "clone-external-user", Value: &c.external.User, Arg: "name", Usage: "account with BACKUP_ADMIN on an external MySQL donor"},
		{Name: "clone-external-secret-ref", Value: &c.secret, Arg: "reference", Usage: "clone token of the external donor's agent, or password of --clone-external-user: ${file:/path} or ${env:NAME}"},
		{Name: "clone-init-user", Value: &c.external.InitUser, Arg: "name", Usage: "administrator in an external MySQL donor's data, who restores zero's accounts after the clone"},
		{Name: "clone-init-password-ref", Value: &c.initPassword, Arg: "reference", Usage: "password of --clone-init-user: ${file:/path} or ${env:NAME}"},
	}
}

func (o *options) validateClone() error {
	c := &o.clone
	switch {
	case c.stop != "" && c.start == "":
		return errors.New("--clone-stop-command needs --clone-start-command")
	case c.donate && o.listen == "":
		return errors.New("--clone-donate needs --listen: recipients connect there")
	case c.outside && (!c.token.Given() || !o.canDonate()):
		return errors.New("--clone-donate-outside needs its own --clone-token-ref, and an agent that donates")
	case c.rate <= 0 || c.keepOld <= 0:
		return errors.New("--clone-rate and --clone-keep-old: want more than 0")
	case (c.external.Address != "") != c.secret.Given():
		return errors.New("--clone-external-donor and --clone-external-secret-ref need each other")
	case (c.external.InitUser != "") != c.initPassword.Given():
		return errors.New("--clone-init-user and --clone-init-password-ref need each other")
	}
	if _, _, err := net.SplitHostPort(c.external.Address); err != nil && c.external.Address != "" {
		return fmt.Errorf("--clone-external-donor: %w", err)
	}
	return cmp.Or(o.readable("--clone-token-ref", &c.token), o.readable("--clone-external-secret-ref", &c.secret), o.readable("--clone-init-password-ref", &c.initPassword))
}

func (o *options) cloneToken() func() (string, error) {
	if o.clone.token.Given() {
		return o.token(&o.clone.token)
	}
	return o.token(&o.peerToken)
}

// sentPeerToken returns the peer token for failsafe to send, or nil. It warns once if that token also opens the donor.
func (o *options) sentPeerToken(log hclog.Logger) func() (string, error) {
	if !o.peerToken.Given() {
		return nil
	}
	var warning sync.Once
	return func() (string, error) {
		token, err := o.token(&o.peerToken)()
		if err == nil && o.opensDonor(token) {
			warning.Do(func() {
				log.Warn("failsafe sends the peer token unencrypted, and that token can clone all data: give the group's agents a separate --clone-token-ref")
			})
		}
		return token, err
	}
}

// opensDonor reports whether token would let its holder clone this server.
func (o *options) opensDonor(token string) bool {
	if !o.canDonate() || o.cloneToken() == nil {
		return false
	}
	opens, _ := o.cloneToken()() // an unreadable token opens nothing
	return subtle.ConstantTimeCompare([]byte(token), []byte(opens)) == 1
}

// canClone and canDonate say whether the host takes part in the clones of its group.
func (o *options) canClone() bool  { return o.listen != "" && o.clone.start != "" }
func (o *options) canDonate() bool { return o.canClone() || o.clone.donate }

// accounts returns the SQL that lets zero into a copy. A copy from the group has the group's remote accounts already,
// with the host patterns that the operator chose.
func (o *options) accounts(flavor mysql.Flavor, external bool) (string, error) {
	p := mysql.InitParams{Flavor: flavor, AgentUser: o.user, ReplicationUser: o.replUser, ProbeUser: probeUser, ManageEvents: o.events, LocalOnly: !external, Strict: o.strict}
	o.replTLS.require(&p)
	if err := o.passwords(&p); err != nil {
		return "", err
	}
	return mysql.InitSQL(p)
}

// openClones lets the server receive clones. Even an agent without clone settings must finish an interrupted clone.
func (h *host) openClones(o *options) (*clone.Recipient, error) {
	c, changed := &o.clone, make(chan struct{}, 1)
	c.external.Secret, c.external.InitPassword = o.token(&c.secret), o.token(&c.initPassword)
	donorUser, donorPassword := mysql.AccountsOf(h.db).CloneLogin()
	r, err := clone.Open(clone.Config{
		StateDir: o.data, Server: h.db, Host: h.agent, Trust: o.network.Trust, Token: o.cloneToken(), Dial: o.network.Dial,
		StartCommand: c.start, StopCommand: c.stop, Accounts: func(external bool) (string, error) { return o.accounts(h.db.Flavor(), external) },
		External: c.external, DonorUser: donorUser, DonorPassword: donorPassword, KeepOld: c.keepOld, Logger: h.Log.Named("clone"),
		Beside: c.beside, MayDelete: h.agent.MayDelete, SetDeleted: h.agent.SetDeleted,
		Changed: func() {
			select {
			case changed <- struct{}{}:
			default:
			}
		},
	})
	if err != nil {
		return nil, err
	}
	if c.start != "" {
		h.agent.ServeRestarts(r.RestartServer)
	}
	if c.optionFiles {
		agent.CheckOptionFiles(h.agent)
	}
	agent.ServeRepairs(h.agent, h.db, r.DeleteOld)
	h.Registry.MustRegister(r)
	h.loops = append(h.loops, r.Run, func(ctx context.Context) { h.reportClones(ctx, r, changed) })
	agent.Serve(h.agent, api.CloneDatasource, func(ctx context.Context, order api.CloneDatasourceRequest) error {
		_, err := r.Start(ctx, clone.Request{ID: order.ID, Donor: order.Donor.Address, Force: order.Force, Urgent: order.Urgent, DeleteFirst: order.DeleteFirst})
		return refusal(err)
	}, "id")
	agent.Serve(h.agent, api.CancelClone, func(_ context.Context, order api.CancelCloneRequest) error {
		return refusal(r.Cancel(order.ID))
	}, "id")
	return r, nil
}

// reportClones copies the clone's status into the heartbeats, which must never wait for a clone.
func (h *host) reportClones(ctx context.Context, r *clone.Recipient, changed <-chan struct{}) {
	for ctx.Err() == nil {
		if s := r.Status(); s.ID != "" {
			h.agent.Report(api.TaskReport{
				ID: s.ID, Kind: api.TaskClone, State: string(s.State), Phase: string(s.Phase), Donor: s.Donor, Bytes: s.Bytes, Total: s.Total,
				Rate: s.Rate, LeftMS: s.Left.Milliseconds(), Position: s.GTID, Location: s.OldDir, Error: s.Error, InPlace: s.InPlace, Lacks: s.Lacks,
			})
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(reportEvery):
		}
	}
}

// openDonor serves copies of the server's data to the agents that connect.
func (h *host) openDonor(o *options, listeners ...net.Listener) {
	d := &clone.Donor{
		Server: h.db, Login: o.backupLogin(), Token: o.cloneToken(), Rate: int64(o.clone.rate),
		Trust: o.network.Trust, Permit: h.agent.MayDonate, Outside: o.clone.outside,
		Lend: h.agent.Lend, Unfiltered: h.agent.Unfiltered, Logger: h.Log.Named("donor"), Scratch: o.backup.scratch,
	}
	agent.Answer(h.agent, api.SitePermitClone, func(context.Context, struct{}) (site.Donor, error) { return site.Donor{Token: d.PermitSite()}, nil })
	h.loops = append(h.loops, d.RemoveLeftover)
	h.Registry.MustRegister(d)
	for _, l := range listeners {
		h.serve("the port for clones", func(ctx context.Context) error { return d.Serve(ctx, l) })
	}
}
