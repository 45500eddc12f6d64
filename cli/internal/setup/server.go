package setup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/apparmor"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// Steps that other commands ask for.
const (
	stepIdentity = "identity"
	stepOptions  = "option files"
	stepRestart  = "restart"
	stepFailover = "failover"
)

// roleSteps follow the host's identity and its keeper.
func (h *host) roleSteps() (steps []step) {
	if s := h.Server; s != nil {
		if p := s.Process; p.Includer != "" {
			steps = append(steps, step{"includedir", "Add `!includedir " + p.OptionDir + "` to " + p.Includer + ".", func(context.Context) error { return p.Include() }})
		}
		files := s.ReplicationFile()
		if h.Origin != adoptedPrimary {
			files += " and " + s.ManagedFile()
		}
		steps = append(steps, step{stepOptions, fmt.Sprintf("Write %s, with server_id %s and, unless the group has certificates of its own, one for TLS.", files, s.ServerID), h.writeOptions})
		if local := apparmor.Local.Files(); len(local) > 0 {
			steps = append(steps, step{"apparmor", "Let the server use the directories of backups, restores and clones, in " + strings.Join(local, " and ") + ".", apparmor.Local.Allow})
		}
		steps = append(steps, h.eventSteps()...)
		if h.restarts() {
			steps = append(steps, step{stepRestart, "Restart " + h.Unit + ".", h.restart})
		}
		steps = append(steps, step{"accounts", "Create zero's accounts with generated passwords, outside the binary log.", h.createAccounts})
		if !h.Origin.isReplica() {
			steps = append(steps, step{"variables", "Set sync_binlog=1, innodb_flush_log_at_trx_commit=1, binlog_format=ROW and zero's replication variables on the running server.", h.preparePrimary})
		}
		steps = append(steps, h.groupStep())
		if h.Origin != adoptedPrimary {
			steps = append(steps, h.agentStep())
		}
		if h.Origin == restoredPrimary {
			steps = append(steps, step{"thaw", "Make this server the primary of " + h.Group + ", and remove the lost servers.", h.thaw})
		}
	}
	if h.has(api.RoleProxy) {
		steps = append(steps, h.proxyStep())
	}
	if h.Origin.isReplica() {
		text := "Wait until the server replicates under its agent. Its data stays."
		if h.Origin == clonedReplica {
			text = "Clone the group's data and accounts into the empty server, unless the group awaits `zeroctl setup --arm`."
		}
		steps = append(steps, step{"replication", text, func(ctx context.Context) error {
			return h.replicate(ctx, h.Server.Address(), h.Origin == clonedReplica)
		}})
	}
	return steps
}

func (h *host) restarts() bool { return h.Origin != adoptedPrimary || h.RestartPrimary }

func (h *host) secrets(ctx context.Context) (groupSecrets, error) {
	return h.fleet.secretsOf(ctx, h.Cluster, h.Group, !h.Origin.isReplica())
}

// groupProtection returns what the group's servers allow now. complete is false if one did not answer.
func (h *host) groupProtection(ctx context.Context, secrets groupSecrets) (_ dbserver.Protection, complete bool, _ error) {
	v, err := h.fleet.view(ctx)
	if err != nil {
		return dbserver.Clear, false, err
	}
	primary, replicas, silent, err := visit(ctx, v.group(h.Group), secrets.Probe)
	return secrets.ca.Protection(append(replicas, primary)), len(silent) == 0, err
}

func (h *host) writeOptions(ctx context.Context) error {
	if err := h.takeTuning(ctx); err != nil {
		return err
	}
	secrets, err := h.secrets(ctx)
	if err != nil {
		return err
	}
	verified, err := h.proxiesVerify(ctx, secrets.ca)
	if err != nil {
		return err
	}
	s := h.Server
	recertifies := s.Found.CanRecertify()
	switch {
	case verified, recertifies && h.Origin == adoptedPrimary:
		s.Protection = dbserver.Verified
	case h.Origin.isReplica():
		if s.Protection, _, err = h.groupProtection(ctx, secrets); err != nil {
			return err
		}
	case s.Found.HasOwnCertificate(), s.Found.OffersTLS() && h.Origin == adoptedPrimary: // its clients may verify that certificate
		s.Protection = dbserver.Encrypted
	case h.restarts():
		s.Protection = dbserver.Verified
	}
	if err := h.inherit(ctx, secrets); err != nil {
		return err
	}
	if err := h.writeReplication(ctx, secrets.ca, recertifies); err != nil || h.Origin == adoptedPrimary {
		return err
	}
	return h.writeManaged(ctx)
}

// writeReplication also gives the server the certificate that its Protection needs.
func (h *host) writeReplication(ctx context.Context, ca dbserver.Authority, recertifies bool) error {
	s := h.Server
	if recertifies && s.Protection == dbserver.Verified {
		admin, _, err := h.running(ctx)
		if err != nil {
			return err
		}
		switch err := s.Recertify(ctx, admin, ca); {
		case err == nil:
			return s.WriteReplication(nil)
		case ctx.Err() != nil:
			return err
		case h.Origin == adoptedPrimary: // as when ca.pem has expired
			s.Protection = dbserver.Encrypted
			h.result.next("The server keeps its certificate (%v), so the proxies reach it without TLS: %s.", err, ownCertificates)
		default:
			h.result.next("Direct clients that verify this server need %s in place of ca.pem (%v).", s.CAFile(), err)
		}
	}
	if s.Protection == dbserver.Verified || !s.Found.OffersTLS() {
		return s.WriteReplication(&ca)
	}
	return s.WriteReplication(nil)
}

// writeManaged makes the server start read-only from now on.
func (h *host) writeManaged(ctx context.Context) error {
	if err := h.Server.WriteManaged(); err != nil || h.Server.Found.Flavor() != api.FlavorMySQL {
		return err
	}
	admin, _, err := h.running(ctx)
	if err != nil {
		return err
	}
	return admin.ForgetReadOnly(ctx)
}

// running waits until the server answers, because an interrupted run may have left it starting.
func (h *host) running(ctx context.Context) (admin dbserver.Admin, now dbserver.Facts, err error) {
	if err := systemctl(ctx, "start", h.Unit); err != nil {
		return admin, now, fmt.Errorf("%w; zero's settings are in %s", err, h.Server.Process.OptionDir)
	}
	err = await(ctx, patience, func() (err error) {
		if admin, err = h.admin(ctx); err != nil {
			return final{err}
		}
		now, err = admin.Inspect(ctx)
		return err
	})
	return admin, now, err
}

func (h *host) restart(ctx context.Context) error {
	admin, now, err := h.running(ctx)
	if err != nil {
		return err
	}
	if h.Server.Found.Empty() && !now.Empty() {
		return errors.New("the server was empty when the plan was made, and is in use now: run `zeroctl leave`, and begin again")
	}
	managed := h.Origin != adoptedPrimary
	process, err := dbserver.FindProcess(now)
	if err != nil {
		return err
	}
	if process.PID == h.Server.Process.PID || h.Server.InEffect(now, managed) != nil { // otherwise an interrupted run has restarted it
		// A server that inherits systemd's sockets ignores bind_address.
		if err := systemctl(ctx, "stop", strings.TrimSuffix(h.Unit, ".service")+"*.socket"); err != nil {
			return err
		}
		if err := systemctl(ctx, "restart", h.Unit); err != nil {
			return fmt.Errorf("%w; zero's settings are in %s", err, h.Server.Process.OptionDir)
		}
		if admin, now, err = h.running(ctx); err != nil {
			return err
		}
	}
	if h.Origin == adoptedReplica {
		if err := admin.Exec(ctx, "START REPLICA"); err != nil {
			return err
		}
	}
	return h.Server.InEffect(now, managed)
}

func (h *host) createAccounts(ctx context.Context) error {
	secrets, err := h.secrets(ctx)
	if err != nil {
		return err
	}
	if err := WritePasswords(secrets.Agent, secrets.Replication); err != nil {
		return err
	}
	admin, _, err := h.running(ctx)
	if err != nil {
		return err
	}
	return h.Server.CreateAccounts(ctx, admin, secrets.Passwords)
}

func (h *host) preparePrimary(ctx context.Context) error {
	admin, _, err := h.running(ctx)
	if err != nil {
		return err
	}
	return admin.PreparePrimary(ctx)
}

// groupStep puts the server into the configuration.
func (h *host) groupStep() step {
	const name = "configuration"
	address, comment := h.Server.Address(), phrase.HostJoins(h.Name)
	if h.Origin != newPrimary && h.Origin != adoptedPrimary {
		text, observer := "Add the server to host group "+h.Group, h.Origin == adoptedReplica && h.Server.Found.Sources[0].Partial
		if observer {
			text += ", as a read replica because it is delayed or filtered"
		}
		return step{name, text + ".", func(ctx context.Context) error {
			if h.Origin == adoptedReplica { // the plan may be old, and from here on auto_clone may rebuild the server
				if err := h.checkErrant(ctx); err != nil {
					return err
				}
			}
			return h.addServer(ctx, address, comment, observer)
		}}
	}
	return step{name, "Create host group " + h.Group + ", with this server as its primary, and with its tuning and SQL settings.", func(ctx context.Context) error {
		v, err := h.fleet.view(ctx)
		switch primary := v.group(h.Group).Primary; {
		case err != nil || primary == address:
			return err
		case primary != "":
			return fmt.Errorf("%s has become the primary of %s meanwhile: run `zeroctl leave`, and join again", primary, h.Group)
		}
		if err := h.markAdoption(ctx, h.Origin == adoptedPrimary); err != nil {
			return err
		}
		first, err := v.firstConfiguration(h.Cluster, h.newGroup(), conf.NewestEdition)
		if err != nil {
			return err
		}
		if err := h.sharePasswordKey(ctx); err != nil {
			return err
		}
		encrypt, err := h.newGroupsEncryption(ctx, v)
		if err != nil {
			return err
		}
		return h.fleet.edit(ctx, h.Cluster, first, comment, append(h.newGroupsEdits(), encrypt...)...)
	}}
}

// sharePasswordKey gives the proxies the RSA key of an adopted MySQL primary. Elsewhere its agent does, but this one has none yet.
func (h *host) sharePasswordKey(ctx context.Context) error {
	if h.Origin != adoptedPrimary || h.Server.Found.Flavor() != mysql.MySQL {
		return nil
	}
	admin, _, err := h.running(ctx)
	if err != nil {
		return err
	}
	key, err := admin.PasswordKey(ctx)
	if err != nil {
		h.result.next("Clients that have this server's public key in a file need TLS at the proxies, because its private key is unreadable: %v.", err)
		return nil
	}
	return h.fleet.write(ctx, api.SecretCreate, api.Secret{Name: h.Group + api.PasswordKeySuffix, Cluster: h.Cluster, Value: key}, nil)
}

// newGroup is the host group that this host founds.
func (h *host) newGroup() confedit.Group {
	return confedit.Group{Name: h.Group, Flavor: string(h.Server.Found.Flavor()), Servers: []string{h.Server.Address()}}
}

func (h *host) newGroupsEdits() []confedit.Edit {
	edits := []confedit.Edit{confedit.AddGroup(h.newGroup()), h.giveTuning}
	if h.Origin == adoptedPrimary {
		edits = append(edits, automation(h.Group, false)...)
	}
	return edits
}

func (h *host) checkErrant(ctx context.Context) error {
	_, now, err := h.running(ctx)
	if err != nil {
		return err
	}
	secrets, err := h.secrets(ctx)
	if err != nil {
		return err
	}
	v, err := h.fleet.view(ctx)
	if err != nil {
		return err
	}
	primary, err := dbserver.Visit(ctx, v.group(h.Group).Primary, secrets.Probe)
	if err != nil {
		return err
	}
	return primary.Contains("this server", now.Executed)
}
