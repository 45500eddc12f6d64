package setup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/series"
)

var plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

func checkName(flag, name string) error {
	if name != "" && !plainName.MatchString(name) {
		return refuse("%s %q: want at most 64 of A-Z a-z 0-9 . _ -, with a letter or digit first", flag, name)
	}
	return nil
}

// normalise checks the options, and gives equal choices one spelling.
func (o *Options) normalise() error {
	for _, role := range o.Roles {
		if !slices.Contains(allRoles, role) {
			return refuse("--roles %q: want any of %s", role, strings.Join(allRoles, ", "))
		}
	}
	if o.Roles != nil && len(o.Roles) == 0 {
		return refuse("--roles is empty: want any of %s", strings.Join(allRoles, ", "))
	}
	o.Roles = slices.Compact(slices.Sorted(slices.Values(o.Roles)))
	for name, port := range o.Ports {
		if defaultPorts[name] == 0 || port < 1024 || port > math.MaxUint16 {
			return refuse("--port %s=%d: want 1024 to 65535 for any of %s", name, port, strings.Join(slices.Sorted(maps.Keys(defaultPorts)), ", "))
		}
	}
	if o.IP != "" {
		var err error
		if o.IP, err = spellAddress(o.IP); err != nil {
			return err
		}
	}
	if o.AdminPassword != "" && !strings.HasPrefix(o.AdminPassword, "${file:/") {
		return refuse("--dba-password-ref: want ${file:/path}, which the agent reads too")
	}
	return cmp.Or(checkName("--name", o.Name), checkName("--group", o.Group), checkName("--zone", o.Zone), o.spellServiceAddress())
}

// begin checks the options and the system. It returns the stored record, or a new one.
func begin(o Options) (r *record, stored bool, err error) {
	if err := cmp.Or(o.normalise(), checkSystem()); err != nil {
		return nil, false, err
	}
	if r, err = readRecord(); err != nil {
		return nil, false, err
	} else if r != nil {
		r.asked = o.IP
		return r, true, r.resume(o)
	}
	if o.Name == "" {
		if o.Name, err = os.Hostname(); err != nil {
			return nil, false, refuse("%w: give --name", err)
		}
	}
	o.AdminUser = cmp.Or(o.AdminUser, "root")
	return &record{Options: o, Cluster: firstCluster, guessed: o.IP == ""}, false, checkName("--name", o.Name)
}

// chooseAddress checks the given address against the host's, or takes the only one. IPv4 comes before IPv6.
func chooseAddress(given string, addresses []net.Addr) (string, error) {
	var v4, all []string
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			all = append(all, n.IP.String())
			if n.IP.To4() != nil {
				v4 = append(v4, n.IP.String())
			}
		}
	}
	switch {
	case slices.Contains(all, given):
		return given, nil
	case given == "" && len(v4) == 1:
		return v4[0], nil
	case given == "" && len(all) == 1:
		return all[0], nil
	}
	// A guess could put the fleet on a public network.
	return "", refuse("this host has the addresses %v: give the one that the other hosts reach as --address", all)
}

// surveyHost refuses a host on which the daemons would not start, or which has an installation already.
func (h *host) surveyHost(ctx context.Context) error {
	p, err := findPlace(ctx, h.IP)
	if err != nil {
		return err
	}
	h.settleAt(p)
	taken := []string{identityFile, settingsFile("ctl")}
	for _, role := range h.Roles {
		taken = append(taken, settingsFile(role))
		if joinFile(role) != h.CAFile {
			taken = append(taken, joinFile(role))
		}
		if entries, err := os.ReadDir(dataDir(role)); err == nil && len(entries) > 0 {
			taken = append(taken, dataDir(role))
		}
	}
	if path := find(taken, exists); path != "" {
		return refuse("%s exists, so zero was installed here by hand: go on by hand, or take the host out of its fleet and move that away", path)
	}
	if _, err := user.LookupGroup(program(api.RoleKeeper)); err != nil {
		return refuse("%w: install zero's package, which has the user, the groups and the units", err)
	}
	for _, role := range h.Roles {
		for _, name := range []string{role, role + "-http"} {
			port, err := link.Network{}.Listen(ctx, h.bind(name), 1, hclog.NewNullLogger())
			if err != nil {
				return refuse("%s needs %s: %w: stop the program that `ss -ltnp` shows there, or give --port %s=NUMBER", program(role), h.listen(name), err, name)
			}
			defer port.Close() // held, so that two equal ports are found too
		}
	}
	return nil
}

// inspect reads the server for a plan.
func (r *record) inspect(ctx context.Context) (dbserver.Facts, error) {
	admin, err := r.admin(ctx)
	if err != nil {
		return dbserver.Facts{}, refuse("--dba-password-ref: %w", err)
	}
	f, err := admin.Inspect(ctx)
	if err != nil {
		return f, refuse("%w: check that the server runs, and give its administrator's login with --dba-user and --dba-password-ref", err)
	}
	return f, nil
}

// surveyServer finds the server, its files and its unit.
func (h *host) surveyServer(ctx context.Context) (err error) {
	if h.Socket == "" {
		if h.Socket, err = dbserver.FindSocket(); err != nil {
			return refuse("%w: install and start one, name it with --socket, or leave the agent out of --roles", err)
		}
	}
	f, err := h.inspect(ctx)
	if err != nil {
		return err
	}
	process, err := dbserver.FindProcess(f)
	if err = cmp.Or(f.Supported(), err); err != nil {
		return refuse("%w", err)
	}
	if name := series.Untested(f.Variables["version"]); name != "" {
		h.result.note("This release of zero is not tested with %s. Try a switchover, a clone and a restore test before you rely on them.", name)
	}
	h.Server = &dbserver.Server{Found: f, Process: process, ServerID: f.Variables["server_id"], Domain: f.Variables["gtid_domain_id"]}
	h.locateServer(ctx)
	if f.Empty() || h.Restored && !drawnByRestore(f) { // an id that the group's history cannot contain, even at a former host's address
		h.Server.ServerID = dbserver.NewServerID()
	}
	if h.Unit = unitOf(fmt.Sprint("/proc/", process.PID)); h.Unit == "" || h.Unit == unitOf("/proc/self") {
		return refuse("the server's process %d has no service of its own, so the agent could not restart it: start it with systemctl", process.PID)
	}
	for _, packaged := range h.dropIns() {
		if !exists(packaged) {
			return refuse("%s is missing: install zero's package", packaged)
		}
	}
	if _, err := exec.LookPath("mariadb-backup"); err != nil && f.Flavor() == mysql.MariaDB {
		return refuse("clones need mariadb-backup, which is missing: install the package of that name with apt-get or dnf (MariaDB-backup among MariaDB's own RPMs)")
	}
	return nil
}

// drawnByRestore reports whether the server runs with the new server_id of its restore, whose option file may be read last.
func drawnByRestore(f dbserver.Facts) bool {
	options, err := os.ReadFile(filepath.Join(f.Variables["datadir"], "zero-restore.cnf"))
	return err == nil && strings.Contains(string(options), "\nserver_id="+f.Variables["server_id"]+"\n")
}

// asPrimary decides how the server becomes the first one of its group.
func (h *host) asPrimary() error {
	f := h.Server.Found
	lacks := f.Lacks(h.Server.ListenIP())
	switch {
	case len(f.Sources) > 0:
		return refuse("this server replicates from %s: begin %s on the primary's host, and join here afterwards; on a former replica, run RESET REPLICA ALL",
			f.Sources[0].Address, h.Group)
	case h.Restored && f.Empty():
		return refuse("this server has no database: fill its data directory with `zeroctl backup restore %s` first", h.Group)
	case h.Restored:
		h.Origin = restoredPrimary
		return nil
	case f.Empty():
		h.Origin = newPrimary
		h.Server.SkipNames = true
		return nil
	case f.Replicas > 0 && slices.Contains(lacks, "gtid_mode"):
		return refuse("this server's replicas use no GTIDs: turn gtid_mode on throughout, and give them SOURCE_AUTO_POSITION=1")
	case len(lacks) > 0 && !h.RestartPrimary:
		return refuse("this server has data, and needs a restart to get %s: add --restart-primary when its clients can bear that", strings.Join(lacks, ", "))
	}
	h.Origin = adoptedPrimary
	h.result.note("The server keeps its data and its clients. It gets its agent, and the group automatic failover, with `zeroctl setup --arm`.")
	if f.WaitsForReplicas() {
		h.result.note("Semi-sync is turned off until then, because commits would wait for the replicas while they join.")
	}
	if !f.OffersTLS() && !h.RestartPrimary {
		h.result.note("Replication stays unencrypted, because the server can offer TLS only after a restart. --restart-primary does that now.")
	}
	return nil
}

// asReplica decides how the server follows its group's primary.
func (h *host) asReplica(ctx context.Context, g api.Group, probePassword string) error {
	if serverOf(g, h.Server.Address()).Address != "" {
		return refuse("%s is a server of %s already: if its host was lost, run `zeroctl invite --replace NAME` on another host, and use that line", h.Server.Address(), g.Name)
	}
	primary, replicas, silent, err := visit(ctx, g, probePassword)
	if err == nil {
		err = h.Server.Found.Fits(primary, replicas)
	}
	if err != nil {
		return refuse("%w", err)
	}
	h.Server.Domain = primary.Variables["gtid_domain_id"]
	if h.Server.Found.Empty() {
		if donor, _, _ := net.SplitHostPort(g.Primary); h.cannotDonate(donor) {
			return refuse("%s, as %s is: run `zeroctl setup --address NAME` on its host first", noCloneOverIPv6, g.Primary)
		}
		h.Server.SkipNames = primary.On("skip_name_resolve") // it gets the primary's accounts
		h.Origin = clonedReplica
		return nil
	}
	h.Origin = adoptedReplica
	for _, err := range silent {
		h.result.note("A replica's server_id could not be compared: %v.", err)
	}
	return nil
}
