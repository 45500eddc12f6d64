package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

const (
	stepManage = "read-only start"
	// longWrite is the age from which a transaction counts as a job. Younger ones never all end on a busy server.
	longWrite = 2 * time.Second
)

// Arm ends an adoption: the primary gets its agent, empty servers get their clones, and failover becomes automatic
// once the rows are equal.
func (s Session) Arm(ctx context.Context, o Options) (Result, error) {
	r, _, err := begin(o)
	if err != nil {
		return Result{}, err
	}
	if !r.did(stepLast) {
		return Result{}, refuse("--arm comes last: first run `zeroctl setup` on the primary's host, and `zeroctl join` on the others")
	}
	if r.asked != "" && r.asked != r.IP {
		return Result{}, refuse("--arm moves no host: give the new --address in a run of its own")
	}
	r.AcceptUncompared = o.AcceptUncompared
	h := s.on(r)
	defer h.fleet.close()
	v, err := h.fleet.view(ctx)
	if err != nil {
		return Result{}, err
	}
	var steps []step
	if g := v.group(h.Group); h.Origin != adoptedPrimary && awaitsArming(g) {
		return Result{}, refuse("--arm starts the primary's agent: run it on the host of %s", g.Primary)
	} else if h.Origin == adoptedPrimary && !h.did(stepFailover) {
		if steps, err = h.armSteps(ctx, v); err != nil {
			return h.result, err
		}
	}
	alone, err := h.aloneSteps(ctx)
	if err != nil {
		return Result{}, err
	}
	steps = append(steps, alone...)
	if err := h.carryOut(ctx, "Do all applications of "+h.Group+" use the proxies?", steps); err != nil || h.DryRun {
		return h.result, err
	}
	if h.result.Changed && h.Server.Protection == dbserver.Clear {
		h.result.next("To encrypt replication, run `zeroctl group restart %s`, and then `zeroctl setup` on each database host in turn. `zeroctl group encrypt %[1]s` then does so for the proxies.", h.Group)
	}
	h.result.Findings, err = h.fleet.awaitHealth(ctx)
	return h.result, err
}

func (h *host) armSteps(ctx context.Context, v view) ([]step, error) {
	g := v.group(h.Group)
	now, err := h.surveyArming(ctx, v)
	if err != nil {
		return nil, err
	}
	h.result.note("The server is read-only for about a second while its agent starts. The proxies hold new writes meanwhile. A transaction that is open just then or a direct client can get error 1290.")
	if direct := directClients(now.Clients, v); len(direct) > 0 {
		h.result.note("These clients seem to be connected without a proxy: %.500s.", strings.Join(direct, ", "))
	}
	if len(v.Members) < fullQuorum {
		h.result.note("The fleet has fewer than %d keepers, so the loss of one keeper's host can stop all writes.", fullQuorum)
	}
	joined := slices.DeleteFunc(slices.Clone(g.Datasources), func(m api.GroupMember) bool { return m.Role != roleReplica })
	if now.Replicas > len(joined) {
		h.result.note("Readers of the binary log that have not joined (%d) will follow no switch.", now.Replicas-len(joined))
	}
	if err := h.noteEvents(ctx, now); err != nil {
		return nil, err
	}
	steps := []step{
		{"long writes", "Wait until no long write transaction is open.", h.awaitLongWrites},
		{stepManage, "Write " + h.Server.ManagedFile() + ". The server is not restarted.", func(ctx context.Context) error {
			if err := h.preparePrimary(ctx); err != nil { // it may have restarted since setup
				return err
			}
			if err := h.disableIdleEvents(ctx); err != nil {
				return err
			}
			if err := h.writeManaged(ctx); err != nil {
				return err
			}
			return h.Server.PrepareAppliers(ctx, h.login)
		}},
		h.agentStep(),
	}
	for _, m := range g.Datasources {
		if m.Address == g.Primary {
			continue
		}
		text, empty := "Wait until "+m.Address+" acknowledges writes.", m.Role != roleReplica
		if empty {
			text = "Clone the data into " + m.Address + ", if that is still empty."
		}
		steps = append(steps, step{"replica " + m.Address, text, func(ctx context.Context) error { return h.replicate(ctx, m.Address, empty) }})
	}
	steps = append(steps, step{"grants", "Grant the group's users EXECUTE on zero_checks, with which the proxies check their sessions. Users with replay get their markers.", h.grantChecks})
	steps = append(steps, step{"comparison", "Compare the rows of all servers. Failover stays off unless they are equal.", h.compareRows})
	return append(steps, step{stepFailover, "Turn auto_failover and auto_clone on.", func(ctx context.Context) error {
		if err := h.noErrantReplica(ctx); err != nil {
			return err
		}
		if err := h.fleet.edit(ctx, h.Cluster, "", "the applications of "+h.Group+" use the proxies", automation(h.Group, true)...); err != nil {
			return err
		}
		return h.markAdoption(ctx, false)
	}}), nil
}

// awaitLongWrites keeps the agent's first read_only=1 from failing a job, or from waiting behind it while all other writes queue.
func (h *host) awaitLongWrites(ctx context.Context) error {
	return await(ctx, patience, func() error {
		sessions, err := h.login.LongWrites(ctx, longWrite)
		if len(sessions) > 0 {
			return fmt.Errorf("the agent's start would interrupt the writes of session %.300s: let them end, and repeat the command", strings.Join(sessions, ", "))
		}
		return err
	})
}

// markAdoption tells the keepers whether the group is being adopted. A former group of that name may have left its mark.
func (h *host) markAdoption(ctx context.Context, begins bool) error {
	name := h.Group + api.AdoptionSecretSuffix
	if err := h.fleet.write(ctx, api.SecretDelete, api.SecretRequest{Name: name}, nil); err != nil || !begins {
		return err
	}
	return h.fleet.write(ctx, api.SecretCreate, api.Secret{Name: name}, new(api.Secret))
}

// surveyArming finds what the fleet still lacks, and the obstacles that have come since setup.
func (h *host) surveyArming(ctx context.Context, v view) (dbserver.Facts, error) {
	g := v.group(h.Group)
	if !slices.ContainsFunc(g.Datasources, func(m api.GroupMember) bool { return m.Address != g.Primary && m.Apart == "" }) {
		h.result.Stop(dbserver.OfReplication, "%s has no replica to fail over to: run `zeroctl join` on the other hosts first", h.Group)
	}
	if !slices.ContainsFunc(v.Proxies, func(p api.Proxy) bool { return p.Status == api.StatusUp }) {
		h.result.Stop(dbserver.OfHost, "no proxy is up, so the applications cannot use one: join a host with the role proxy")
	}
	now, ok := h.logIn(ctx)
	if ok && !h.reached(api.RoleAgent) { // later a server may be down for its clone
		h.obstacle(dbserver.OfReplication, h.noErrantReplica(ctx))
		h.examine(ctx, now)
		h.result.Advice = nil // setup has given it
	}
	return now, h.endSurvey()
}

// grantChecks completes the users that were added while the primary had no agent. A refused grant does not delay the failover's arming.
func (h *host) grantChecks(ctx context.Context) error {
	var live api.ConfigShowAnswer
	if err := h.fleet.read(ctx, api.ConfigShow, api.ConfigShowRequest{Cluster: h.Cluster}, &live); err != nil {
		return err
	}
	c, err := conf.Parse([]byte(live.Content), conf.Options{})
	if err != nil {
		return err
	}
	for _, user := range c.Users {
		if user.HostGroup == h.Group && user.Replay {
			request := api.AccountRequest{Action: api.AccountReplay, HostGroup: h.Group, User: user.BackendUser}
			if err := h.fleet.write(ctx, api.AccountChange, request, new(api.AccountAnswer)); err != nil {
				h.result.next("User %s did not get its markers (%v): run `zeroctl user replay %[1]s`.", user.Name, err)
			}
		}
		if user.HostGroup != h.Group || user.Mapped || user.Removed() {
			continue
		}
		request := api.AccountRequest{Action: api.AccountGrant, HostGroup: h.Group, User: user.Name}
		if err := h.fleet.write(ctx, api.AccountChange, request, new(api.AccountAnswer)); err != nil {
			h.result.next("User %s did not get the grant (%v): repeat `zeroctl user add %[1]s --existing`.", user.Name, err)
		}
	}
	return nil
}

// noErrantReplica keeps auto_clone from overwriting what was written to a replica before zero guarded it.
func (h *host) noErrantReplica(ctx context.Context) error {
	secrets, err := h.fleet.secretsOf(ctx, h.Cluster, h.Group, false)
	if err != nil {
		return err
	}
	v, err := h.fleet.view(ctx)
	if err != nil {
		return err
	}
	primary, replicas, silent, err := visit(ctx, v.group(h.Group), secrets.Probe)
	if err != nil {
		return err
	}
	if len(silent) > 0 {
		return fmt.Errorf("a replica cannot be checked for errant transactions: %w: start it, or take it out with `zeroctl server remove`", errors.Join(silent...))
	}
	var errant []error
	for _, replica := range replicas {
		errant = append(errant, primary.Contains(replica.Address, replica.Executed))
	}
	return errors.Join(errant...)
}

// directClients lists the sessions that come from no proxy's host. The server may show a host by its name.
func directClients(clients []dbserver.Client, v view) (direct []string) {
	for _, c := range clients {
		proxied := slices.ContainsFunc(v.Proxies, func(p api.Proxy) bool {
			return strings.HasPrefix(p.Address, net.JoinHostPort(c.Host, "")) || strings.HasPrefix(c.Host+".", p.ID+".")
		})
		if !proxied && !strings.HasPrefix(c.User, "zero_") {
			direct = append(direct, c.User+"@"+c.Host)
		}
	}
	return direct
}

// encryptionSteps turn TLS on for an adopted server, once every server of its group has restarted with a certificate.
func (h *host) encryptionSteps(ctx context.Context) ([]step, error) {
	if !h.did(stepLast) || h.Moving != nil || !h.did(api.RoleAgent) || h.Server.Protection != dbserver.Clear {
		return nil, nil
	}
	secrets, err := h.fleet.secretsOf(ctx, h.Cluster, h.Group, false)
	if err != nil {
		return nil, err
	}
	possible, complete, err := h.groupProtection(ctx, secrets)
	if err != nil || !complete || possible == dbserver.Clear {
		return nil, err
	}
	return []step{{"encryption", "Replicate over TLS, which every server offers now, and restart the agent for that.", func(ctx context.Context) error {
		h.Server.Protection = possible
		text, err := os.ReadFile(settingsFile(api.RoleAgent))
		if err == nil && !strings.Contains(string(text), "\nreplication-tls") {
			err = writeSettings(api.RoleAgent, strings.TrimSuffix(string(text), "\n")+"\n", h.tlsSettings()...)
		}
		if err != nil {
			return err
		}
		if err := systemctl(ctx, "restart", program(api.RoleAgent)); err != nil {
			return err
		}
		return h.awaitAgent(ctx)
	}}}, nil
}
