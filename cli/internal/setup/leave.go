package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Leaving are the operator's choices for Leave.
type Leaving struct {
	KeepReplicating bool // the server stays a read-only replica
	Local           bool // the fleet is gone, or has removed this host already
}

// departure is the decided plan of Leave.
type departure struct {
	Fleet   bool              `json:"fleet,omitempty"`   // other hosts remain, and are told
	Group   bool              `json:"group,omitempty"`   // the server is the last of its group
	Release *dbserver.Release `json:"release,omitempty"` // nil: the server was never changed
	Attic   string            `json:"attic"`             // takes zero's files
}

// Leave takes this host out of its fleet, and leaves its server running with its data. Only o's login counts.
func (s Session) Leave(ctx context.Context, l Leaving, o Options) (Result, error) {
	if err := checkSystem(); err != nil {
		return Result{}, err
	}
	r, err := readRecord()
	if err != nil {
		return Result{}, err
	}
	if r == nil {
		if role := find(allRoles, func(role string) bool { return exists(settingsFile(role)) }); role != "" {
			return Result{}, refuse("%s was not written by setup or join: remove the host as docs/by-hand/operate.md#add-and-remove-hosts says", settingsFile(role))
		}
		s.Say("Nothing to do: this host is in no fleet.")
		return Result{Plan: []string{}}, nil
	}
	if r.Moving != nil && !l.Local {
		return Result{}, refuse("this host has begun to move to %s: finish that with `zeroctl setup`, or add --local", r.IP)
	}
	r.takeLogin(o)
	h := s.on(r)
	defer h.fleet.close()
	if h.Leaving == nil {
		if h.Leaving, err = h.surveyLeave(ctx, l); err != nil {
			return Result{}, err
		}
	}
	if l.Local {
		h.Leaving.Fleet = false
		h.result.note("The keepers are not told. If the fleet goes on, run `zeroctl invite --replace %s` on another host.", h.Name)
	}
	if err := h.carryOut(ctx, goOn, h.leaveSteps()); err != nil || h.DryRun {
		return h.result, err
	}
	h.result.next("This host has left. %s has zero's settings, keys and any saved errant transactions: delete it when you need none of them.", h.Leaving.Attic)
	return h.result, os.Rename(recordDir, filepath.Join(h.Leaving.Attic, "setup"))
}

func (h *host) surveyLeave(ctx context.Context, l Leaving) (*departure, error) {
	d := &departure{Attic: dataRoot + "/left-" + time.Now().UTC().Format("20060102T150405Z")}
	if h.Local != nil {
		d.Fleet = true
		return d, nil
	}
	if h.reached(stepOptions) {
		now, err := h.inspect(ctx)
		if err != nil {
			return nil, err
		}
		// A replica that never had an agent still has its owner's replication.
		follows := len(now.Sources) > 0 && (l.KeepReplicating || !h.reached(api.RoleAgent))
		managed := h.Origin != adoptedPrimary || h.reached(stepManage)
		if h.Server.Found.WaitsForReplicas() {
			h.result.note("Semi-sync was on before zero came, and is left off: turn it on again, on the replicas first.")
		}
		if l.Local && h.reached(api.RoleAgent) && !now.ReadOnly() && now.Replicas > 0 {
			return nil, refuse("this server is the writable primary of %s, and --local would stop the group's writes: run `zeroctl switchover %[1]s` first, or let its replicas leave", h.Group)
		}
		// Without the keepers, nobody knows whether another server is the primary.
		d.Release = &dbserver.Release{Managed: managed, Detach: !follows, Writable: managed && !follows && !(l.Local && h.reached(api.RoleAgent))}
		listed, err := h.Server.ListsProxies()
		if err != nil {
			return nil, err
		}
		d.Release.Unlist = listed
	}
	if l.Local || !exists(settingsFile("ctl")) || h.First && !h.did(api.RoleKeeper) {
		return d, nil
	}
	v, err := (&fleet{open: h.Configured}).current(ctx, func(v view) error { return primaryServes(v, v.group(h.Group)) })
	if err != nil {
		return nil, refuse("%w: if the fleet is gone, or has removed this host, add --local", err)
	}
	h.Keepers = nil
	for _, m := range v.Members {
		if m.Name != h.Name { // this host's keeper stops on the way
			h.Keepers = append(h.Keepers, m.Address)
		}
	}
	return d, h.mayLeave(v, d)
}

// mayLeave refuses while the rest of the fleet depends on this host.
func (h *host) mayLeave(v view, d *departure) error {
	var address string
	if h.Server != nil {
		address = h.Server.Address()
	}
	g := v.groupOf(address)
	otherProxy := slices.ContainsFunc(v.Proxies, func(p api.Proxy) bool { return p.ID != h.Name && p.Status == api.StatusUp })
	otherServer := len(g.Datasources) > 1 || slices.ContainsFunc(v.Groups, func(o api.Group) bool { return o.Name != g.Name })
	d.Fleet, d.Group = len(h.Keepers) > 0, len(g.Datasources) == 1
	switch primary := g.Name != "" && g.Primary == address; {
	case primary && !d.Group && awaitsArming(g):
		return refuse("this server is the primary of %s: run `zeroctl leave --keep-replicating` on its replicas' hosts first", g.Name)
	case primary && !d.Group:
		return refuse("this server is the primary of %s: run `zeroctl switchover %[1]s` first, or let its replicas leave", g.Name)
	case primary && g.Site != nil && g.Site.Writes() && len(g.Site.Keepers) > 0:
		return refuse("host group %s has a second site: run `zeroctl site promote %[1]s` there, or `zeroctl site forget %[1]s` here", g.Name)
	case !d.Fleet && (otherProxy || slices.ContainsFunc(v.Agents, func(a api.Agent) bool { return a.Address != address && a.Connected })):
		return refuse("this host has the last keeper: let the other hosts leave first, or join another keeper")
	case v.proxy(h.Name).Status == api.StatusUp && !otherProxy && otherServer && slices.ContainsFunc(v.Agents, func(a api.Agent) bool { return a.Connected }):
		return refuse("this host has the last proxy: join another host with the role proxy, or let the database hosts leave first")
	case !primary:
		noteRemoval(&h.result, v, h.Name, address)
		return primaryServes(v, g)
	}
	if !writes(g) {
		if d.Release != nil { // R48: only a promotion lets this site write
			d.Release.Writable = false
		}
		h.result.note("The standby %s ends. If its source is a fleet, run `zeroctl site forget %[1]s` there.", g.Name)
		return nil
	}
	h.result.note("Host group %s ends, with its users at the proxies. Its applications must connect to %s itself.", g.Name, address)
	return nil
}

func (h *host) leaveSteps() (steps []step) {
	if h.Local != nil {
		return h.leaveLocalSteps()
	}
	d, reason := h.Leaving, "host "+h.Name+" leaves"
	add := func(when bool, name, text string, do func(context.Context) error) {
		if when {
			steps = append(steps, step{name, text, do})
		}
	}
	stop := func(ctx context.Context, role string) error { return systemctl(ctx, "disable", "--now", program(role)) }
	steps = h.stopConsoleSteps(d.Fleet)
	add(d.Fleet && h.Server != nil && !d.Group, "remove server", "Remove the server from host group "+h.Group+", and wait until it acknowledges no write.",
		func(ctx context.Context) error { return h.removeServer(ctx, reason) })
	add(h.has(api.RoleProxy), "stop proxy", "Stop the proxy. Its clients must reconnect to another.", func(ctx context.Context) error {
		if err := stop(ctx, api.RoleProxy); err != nil {
			return err
		}
		if err := systemctl(ctx, "stop", "zeroaddress.socket", "zeroaddress.service"); err != nil || !d.Fleet {
			return err
		}
		return h.fleet.dropProxy(ctx, h.Name, reason)
	})
	add(h.Server != nil, "stop agent", "Stop the agent, and remove the drop-ins of "+h.Unit+".", func(ctx context.Context) error {
		for link := range h.dropIns() {
			if err := os.RemoveAll(link); err != nil {
				return err
			}
		}
		if err := stop(ctx, api.RoleAgent); err != nil { // disable also reloads the units
			return err
		}
		return killRemains(ctx, program(api.RoleAgent)+".service") // the guard would fence the server
	})
	if d.Release != nil {
		add(true, "release server", releaseText(*d.Release), h.releaseServer)
	}
	add(d.Fleet && d.Group, "remove group", "Remove host group "+h.Group+", unless it is the last one, which a configuration must have.", func(ctx context.Context) error {
		v, err := h.fleet.view(ctx)
		if err != nil || !slices.ContainsFunc(v.Groups, func(g api.Group) bool { return g.Cluster == h.Cluster && g.Name != h.Group }) {
			return err
		}
		return h.fleet.edit(ctx, h.Cluster, "", reason, confedit.RemoveGroup(h.Group))
	})
	add(d.Fleet && h.Relay, "forget node", "Forget the relay port.", func(ctx context.Context) error { return h.fleet.forgetNode(ctx, h.Name) })
	add(h.has(api.RoleKeeper), "stop keeper", "Remove and stop the keeper.", func(ctx context.Context) error {
		if d.Fleet {
			if err := h.fleet.dropKeeper(ctx, h.Name); err != nil {
				return err
			}
		}
		return stop(ctx, api.RoleKeeper)
	})
	add(d.Fleet, "revocation", "Revoke this host's identities.", h.revokeSelf)
	add(true, "move files", "Move zero's settings and data directories to "+d.Attic+".", h.moveFiles)
	return steps
}

// revokeSelf ends with the caller's own key. That closes the connection before the answer, so the keepers' refusal is the proof.
func (h *host) revokeSelf(ctx context.Context) error {
	return await(ctx, patience, func() error {
		attempt, cancel := context.WithTimeout(ctx, newsTime)
		defer cancel()
		if err := h.fleet.revoke(attempt, func(id api.Enrolment) bool { return ofHost(id, h.Name) }); !hasCode(err, api.Revoked) {
			return err
		}
		return nil
	})
}

func releaseText(r dbserver.Release) string {
	text := "Drop zero's accounts and option file. The server keeps its data, is not restarted, and "
	switch {
	case !r.Detach:
		return text + "stays a read-only replica, which follows no switch."
	case r.Writable:
		return text + "becomes writable, without a source."
	case r.Managed:
		return text + "is left read-only, without a source."
	}
	return text + "goes on as the primary."
}

// removeServer keeps the agent running until the keepers know that the server has stopped acknowledging.
func (h *host) removeServer(ctx context.Context, reason string) error {
	address := h.Server.Address()
	v, err := h.fleet.view(ctx)
	if err != nil || v.group(h.Group).Name == "" {
		return err
	}
	if h.did(api.RoleAgent) {
		if err := systemctl(ctx, "start", program(api.RoleAgent)); err != nil {
			return err
		}
	}
	if err := h.fleet.edit(ctx, h.Cluster, "", reason, confedit.RemoveServer(address)); err != nil {
		return err
	}
	return h.fleet.until(ctx, patience, func(v view) error {
		for _, f := range v.Findings {
			if f.Kind == string(finding.ReplicaRemoved) && f.Subject == address {
				return errors.New(f.Text)
			}
		}
		return nil
	})
}

func (h *host) releaseServer(ctx context.Context) error {
	release := *h.Leaving.Release
	if err := h.Server.RemoveManaged(release.Managed && !release.Writable); err != nil {
		return err
	}
	admin, _, err := h.running(ctx)
	if err != nil {
		return err
	}
	return admin.Release(ctx, release)
}

// moveFiles deletes nothing, because the files may have the only copy of the CA's key or of an errant transaction.
func (h *host) moveFiles(ctx context.Context) error {
	if err := systemctl(ctx, "disable", "--now", renewalTimer); err != nil {
		return err
	}
	paths, err := filepath.Glob(identityFile + "*")
	if err = errors.Join(err, os.MkdirAll(h.Leaving.Attic, 0o700)); err != nil {
		return err
	}
	paths = append(paths, settingsFile("ctl"))
	if h.Server != nil {
		paths = append(paths, agentPasswordFile, replicationPasswordFile)
	}
	for _, role := range h.Roles {
		paths = append(paths, settingsFile(role), joinFile(role), dataDir(role))
	}
	if paths = slices.DeleteFunc(paths, func(path string) bool { return !exists(path) }); len(paths) == 0 {
		return nil
	}
	// mv also works between file systems.
	if err := command(ctx, "mv", append([]string{"--backup=numbered", "--target-directory", h.Leaving.Attic}, paths...)...); err != nil {
		return fmt.Errorf("move zero's files: %w", err)
	}
	return nil
}
