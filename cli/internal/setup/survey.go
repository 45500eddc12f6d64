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

// surveyHost finds what would keep the daemons from starting. It returns an error only for a host that has an installation already.
func (h *host) surveyHost(ctx context.Context) error {
	p, err := findPlace(ctx, h.IP)
	if err != nil {
		h.obstacle(dbserver.OfHost, err)
		h.IP = ""
	} else {
		h.settleAt(p)
	}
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
		h.result.Stop(dbserver.OfHost, "%v: install zero's package, which has the user, the groups and the units", err)
	}
	for _, role := range h.Roles {
		for _, name := range []string{role, role + "-http"} {
			port, err := link.Network{}.Listen(ctx, h.bind(name), 1, hclog.NewNullLogger())
			if err != nil {
				h.result.Stop(dbserver.OfHost, "%s needs %s: %v: stop the program that `ss -ltnp` shows there, or give --port %s=NUMBER", program(role), h.listen(name), err, name)
				continue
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

// logIn reads the server. If that takes the login of ~/.my.cnf, the missing flag is only one of the obstacles.
func (h *host) logIn(ctx context.Context) (_ dbserver.Facts, ok bool) {
	f, err := h.inspect(ctx)
	if err == nil {
		h.login, err = h.admin(ctx)
	}
	if err == nil {
		return f, true
	}
	file := filepath.Join(cmp.Or(os.Getenv("HOME"), "/root"), ".my.cnf")
	if client, unread := dbserver.ClientLogin(file); unread == nil && h.AdminPassword == "" {
		client.Socket = h.Socket
		if f, refused := client.Inspect(ctx); refused == nil {
			h.login = client
			h.result.Stop(dbserver.OfAccounts, "the agent cannot use the login of %s: put its password into a file of mode 600, "+
				"and add --dba-user %s --dba-password-ref '${file:/path}'", file, client.User)
			return f, true
		}
	}
	h.obstacle(dbserver.OfAccounts, err)
	return f, false
}

// surveyServer finds the server, its files and its unit. It reports whether the survey can go on with that server.
func (h *host) surveyServer(ctx context.Context) bool {
	if h.Socket == "" {
		var err error
		if h.Socket, err = dbserver.FindSocket(); err != nil {
			h.result.Stop(dbserver.OfServer, "%v: install and start one, name it with --socket, or leave the agent out of --roles", err)
			return false
		}
	}
	f, ok := h.logIn(ctx)
	if !ok {
		return false
	}
	h.obstacle(dbserver.OfServer, f.Supported())
	process, err := dbserver.FindProcess(f)
	h.obstacle(dbserver.OfServer, err)
	if name := series.Untested(f.Variables["version"]); name != "" {
		h.result.note("This release of zero is not tested with %s. Try a switchover, a clone and a restore test before you rely on them.", name)
	}
	h.Server = &dbserver.Server{Found: f, Process: process, ServerID: f.Variables["server_id"], Domain: f.Variables["gtid_domain_id"]}
	switch bound := f.Variables["bind_address"]; {
	case h.IP != "":
		h.locateServer(ctx)
	case net.ParseIP(bound).IsGlobalUnicast(): // --address is an obstacle already, and will probably be this one
		h.Server.IP = bound
	default:
		h.Server.IP = "the host's address"
	}
	if f.Empty() || h.Restored && !drawnByRestore(f) { // an id that the group's history cannot contain, even at a former host's address
		h.Server.ServerID = dbserver.NewServerID()
	}
	if h.Unit = unitOf(fmt.Sprint("/proc/", process.PID)); process.PID != 0 && (h.Unit == "" || h.Unit == unitOf("/proc/self")) {
		h.result.Stop(dbserver.OfHost, "the server's process %d has no service of its own, so the agent could not restart it: start it with systemctl", process.PID)
	}
	for _, packaged := range h.dropIns() {
		if !exists(packaged) {
			h.result.Stop(dbserver.OfHost, "%s is missing: install zero's package", packaged)
		}
	}
	if _, err := exec.LookPath("mariadb-backup"); err != nil && f.Flavor() == mysql.MariaDB {
		h.result.Stop(dbserver.OfHost, "clones need mariadb-backup, which is missing: install the package of that name with apt-get or dnf (MariaDB-backup among MariaDB's own RPMs)")
	}
	return !f.TooOld()
}

// drawnByRestore reports whether the server runs with the new server_id of its restore, whose option file may be read last.
func drawnByRestore(f dbserver.Facts) bool {
	options, err := os.ReadFile(filepath.Join(f.Variables["datadir"], "zero-restore.cnf"))
	return err == nil && strings.Contains(string(options), "\nserver_id="+f.Variables["server_id"]+"\n")
}

// asPrimary decides how the server becomes the first one of its group.
func (h *host) asPrimary(ctx context.Context) {
	switch f := h.Server.Found; {
	case len(f.Sources) > 0 && h.Group == "":
		h.result.next("This server is a replica of %s. Run `zeroctl setup` on the primary's host, and then its line here.", f.Sources[0].Address)
		h.surveyReplica(ctx)
	case len(f.Sources) > 0:
		h.result.Stop(dbserver.OfReplication, "this server replicates from %s: begin %s on the primary's host, and join here afterwards; on a former replica, run RESET REPLICA ALL; "+
			"if that primary cannot run zero, set up an empty server, and migrate with `zeroctl site follow %[2]s %[1]s`",
			f.Sources[0].Address, h.Group)
		h.surveyReplica(ctx)
	case h.Restored && f.Empty():
		h.result.Stop(dbserver.OfServer, "this server has no database: fill its data directory with `zeroctl backup restore %s` first", h.Group)
	case h.Restored:
		h.Origin = restoredPrimary
	case f.Empty():
		h.Origin = newPrimary
		h.Server.SkipNames = true
	default:
		h.asAdopted()
	}
	h.examine(ctx, h.Server.Found)
}

func (h *host) asAdopted() {
	f := h.Server.Found
	lacks := f.Lacks(h.Server.ListenIP())
	if i := slices.Index(lacks, "gtid_mode"); i >= 0 && f.Replicas > 0 {
		h.result.Stop(dbserver.OfReplication, "this server's replicas use no GTIDs: turn gtid_mode on throughout, and give them SOURCE_AUTO_POSITION=1")
		lacks = slices.Delete(lacks, i, i+1)
	}
	if len(lacks) > 0 && !h.RestartPrimary {
		h.result.Stop(dbserver.OfServer, "this server has data, and needs a restart to get %s: add --restart-primary when its clients can bear that", strings.Join(lacks, ", "))
	}
	for _, replica := range f.Readers {
		h.result.Advise(dbserver.OfReplication, "%s replicates from this server, and needs its own preflight check: run `zeroctl setup --dry-run` there first", replica.Host)
	}
	h.Origin = adoptedPrimary
	h.result.note("The server keeps its data and its clients. It gets its agent, and the group automatic failover, with `zeroctl setup --arm`.")
	if f.WaitsForReplicas() {
		h.result.note("Semi-sync is turned off until then, because commits would wait for the replicas while they join.")
	}
	if f.CanRecertify() {
		h.result.note("The server gets a certificate that the proxies can verify. Clients that trust MySQL's ca.pem accept it, and one that trusts only server-cert.pem does not.")
	}
	if !f.OffersTLS() && !h.RestartPrimary {
		h.result.note("Replication stays unencrypted, because the server can offer TLS only after a restart. --restart-primary does that now.")
	}
}

// asReplica decides how the server follows its group's primary.
func (h *host) asReplica(ctx context.Context, g api.Group, probePassword string) {
	f := h.Server.Found
	h.Origin = adoptedReplica
	if f.Empty() {
		h.Origin = clonedReplica
	}
	h.examine(ctx, f)
	if serverOf(g, h.Server.Address()).Address != "" {
		h.result.Stop(dbserver.OfHost, "%s is a server of %s already: if its host was lost, run `zeroctl invite --replace NAME` on another host, and use that line", h.Server.Address(), g.Name)
		return
	}
	primary, replicas, silent, err := visit(ctx, g, probePassword)
	if err != nil {
		h.obstacle(dbserver.OfReplication, err)
		return
	}
	h.compareWith(ctx, primary, replicas)
	h.Server.Domain = primary.Variables["gtid_domain_id"]
	if f.Empty() {
		if donor, _, _ := net.SplitHostPort(g.Primary); h.cannotDonate(donor) {
			h.result.Stop(dbserver.OfReplication, "%s, as %s is: run `zeroctl setup --address NAME` on its host first", noCloneOverIPv6, g.Primary)
		}
		h.Server.SkipNames = primary.On("skip_name_resolve") // it gets the primary's accounts
		return
	}
	for _, err := range silent {
		h.result.note("A replica's server_id could not be compared: %v.", err)
	}
}
