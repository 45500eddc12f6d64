package jepsen

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// layer says what the packages of a directory and below may import. The longest matching directory counts.
// A row for DIR/* stands for each folder in DIR, and lets that folder import itself. A later row for that folder wins.
type layer struct {
	dir   string
	own   []string // directories of this module, each with all below it
	not   []string // exceptions from own
	tests []string // what its _test.go files may import besides own
	libs  []string // modules from elsewhere; nil is any that no row of exclusive forbids
	noStd []string // packages of the standard library that only its tests may import, each with all below it
}

// layers is the picture of the tree, and every directory with Go files must be in it.
var layers = []layer{
	{dir: "fsm", own: []string{"fsm"}, libs: []string{memdb}, noStd: impure},
	{dir: "transport", own: []string{"transport"}, tests: []string{"jepsen/fleet"}, libs: []string{hclog}},
	// The compressors of the standard library need a megabyte for each dictionary.
	{dir: "transport/wire", own: []string{"transport"}, libs: []string{hclog, "github.com/klauspost/compress/s2"}},
	{dir: "transport/conf", own: []string{"transport"}, libs: []string{yaml}},
	{dir: "transport/api", own: []string{"transport/api", "transport/clip", "transport/gtid"}, libs: []string{}},
	{dir: "transport/clip", own: []string{}, libs: []string{}},
	{dir: "transport/gtid", own: []string{"transport/clip"}, libs: []string{}},
	// Its tests run the SQL on real servers.
	{dir: "transport/markers", own: []string{"transport"}, libs: []string{"github.com/go-sql-driver/mysql"}},
	{dir: "transport/resolve", own: []string{}, libs: []string{}},
	{dir: "transport/sqlquote", own: []string{}, libs: []string{}},
	// One reader for each of MySQL's formats. The tests of sqlconn run them all against real servers.
	{dir: "transport/binlogevent", own: []string{}, libs: []string{}},
	{dir: "transport/grants", own: []string{"transport/sqlquote"}, libs: []string{}},
	{dir: "transport/serveroptions", own: []string{}, libs: []string{}},
	{dir: "transport/sqlconn", own: []string{}, tests: []string{"transport"}, libs: []string{"github.com/go-sql-driver/mysql"}},
	{dir: "transport/sqlscan", own: []string{"transport/sqlquote"}, libs: []string{}},
	{dir: "transport/wait", own: []string{}, libs: []string{}},
	// Package syscall lacks some of epoll's and TCP's constants.
	{dir: "transport/relay", own: []string{"transport/resolve"}, libs: []string{"golang.org/x/sys/unix"}},
	// Package syscall lacks the locks and access lists of Windows.
	{dir: "transport/distance", own: []string{}, libs: []string{"golang.org/x/sys/unix"}},
	{dir: "transport/durable", own: []string{}, libs: []string{"golang.org/x/sys/windows"}},
	{dir: "transport/rpc", own: []string{"transport/api", "transport/wire"}, libs: []string{}},
	{dir: "transport/zabbix", own: []string{}, libs: []string{}},
	// What several layers share, and no other module may import.
	{dir: "transport/tcpalive", own: []string{"transport/resolve"}, libs: []string{"golang.org/x/sys/unix"}},
	{dir: "transport/requiredvars", own: []string{"transport/api", "transport/finding"}, libs: []string{}},
	{dir: "transport/site", own: []string{"transport/api"}, libs: []string{}},
	{dir: "transport/site/userkeys", own: []string{"transport/site", "transport/conf"}, libs: []string{}},
	{dir: "transport/accounts", own: []string{"transport/sqlquote"}, libs: []string{}},
	{dir: "cluster", own: []string{"cluster", "fsm", "transport"}, not: []string{"cluster/keeper"}},
	// The keeper's duties see the node through interfaces of their own; a test may bring both together.
	{dir: "cluster/keeper", own: []string{"cluster/keeper", "fsm", "transport"}, not: []string{keepertest, envtest}, tests: []string{"cluster"}},
	// A feature imports neither the keeper nor another feature. Its tests may run whole keepers.
	{dir: "cluster/keeper/*", own: []string{"cluster/keeper/feature", "fsm", "transport"}, tests: []string{"cluster/keeper"}},
	// The choice of a donor compares positions as the components do.
	{dir: "cluster/keeper/tasks", own: []string{"cluster/keeper/feature", components + "position", components + "eligibility", components + "stops", "fsm", "transport"}, tests: []string{"cluster/keeper"}},
	// The tests of the directory run the proxies' replica against real keepers.
	{dir: "cluster/keeper/directory", own: []string{"cluster/keeper/feature", "fsm", "transport"}, tests: []string{"cluster/keeper", "proxy/directory"}},
	{dir: "cluster/keeper/monitor", own: []string{"cluster/keeper/monitor", "cluster/keeper/feature", components + "suspension", "fsm", "transport"}, tests: []string{"cluster/keeper"}},
	{dir: "cluster/keeper/monitor/history", own: []string{"cluster/boltpages", "transport"}},
	// The keeper's components and later features. None imports the keeper, and each imports only components above it in this list.
	component("*"),
	component("fleet"),
	component("hooks", components+"incident", "cluster/keeper/hook"),
	component("rehearsal", "cluster/keeper/hook"),
	component("sites", components+"fleet"),
	component("configs", components+"fleet"),
	component("freeze", components+"fleet"),
	component("replicas", components+"fleet"),
	component("switching", components+"fleet", components+"incident", components+"replicas"),
	component("rewind", components+"fleet", "cluster/keeper/tasks"),
	component("verify"),
	component("notify", components+"notify", components+"incident"),
	component("trends", components+"fleet", "cluster/keeper/monitor/history"),
	component("health", components+"sites", components+"incident", components+"verify", components+"fleet", components+"rehearsal", components+"replicas", components+"switching", "cluster/keeper/directory", "cluster/keeper/hook", "cluster/keeper/tasks"),
	{dir: keepertest, own: []string{"cluster", "fsm", "transport", testkit}},
	{dir: envtest, own: []string{"cluster/keeper/feature", "cluster/keeper/hook", "fsm", "transport", testkit}},
	{dir: "proxy", own: []string{"proxy", "transport"}},
	{dir: "proxy/mysql/packet", own: []string{}, libs: []string{edwards}},
	{dir: "proxy/mysql/sqltext", own: []string{"transport/clip", "transport/sqlquote"}, libs: []string{}},
	{dir: "agent", own: []string{"agent", "transport"}},
	// The agent's components import only those below them, and none imports the agent.
	{dir: "agent/internal/*", own: agentGround},
	{dir: "agent/internal/atrest", own: []string{"agent/internal/atrest", "agent/internal/fileowner", "transport/binlogevent", "transport/durable"}, tests: []string{"agent/backup/binlog", "agent/mysql"}},
	{dir: "agent/internal/database", own: []string{"agent/internal/atrest", "agent/internal/database", "agent/internal/omittedtables", "agent/internal/redact", "agent/internal/statefile", "transport"}, tests: []string{"agent"}},
	{dir: "agent/internal/statefile", own: []string{"transport/durable", "transport/wait"}},
	{dir: "agent/internal/rolelock", own: []string{"transport/api", "transport/wait"}},
	{dir: "agent/internal/lease", own: append([]string{"agent/guard", "agent/internal/diskwrite"}, agentGround...)},
	{dir: "agent/internal/convert", own: append([]string{"agent/internal/lease"}, agentGround...)},
	{dir: "agent/internal/fencewatch", own: append([]string{"agent/internal/lease"}, agentGround...)},
	{dir: "agent/internal/failsafe", own: agentGround, tests: []string{"agent/internal/lease"}},
	{dir: "agent/internal/rehearsal", own: append([]string{"agent/internal/activation", "agent/internal/convert", "agent/internal/omittedtables"}, agentGround...)},
	{dir: "agent/internal/fullcopy", own: append([]string{"agent/mariabackup", "agent/internal/capacity", "agent/internal/child", "agent/internal/mysqld", "agent/internal/omittedtables", "agent/internal/selinux"}, agentGround...)},
	{dir: "agent/internal/sqlcopy", own: append([]string{"agent/backup/dump", "agent/internal/child", "agent/internal/omittedtables", "agent/internal/upstream"}, agentGround...)},
	{dir: "agent/internal/mysqld", own: []string{"agent/internal/mysqld", "agent/internal/atrest", "agent/internal/child", "transport"}},
	{dir: "agent/internal/health", own: append([]string{"agent/internal/convert", "agent/internal/crashes"}, agentGround...)},
	{dir: "agent/internal/memorytables", own: append([]string{"agent/backup/binlog", "agent/internal/omittedtables"}, agentGround...)},
	{dir: "agent/internal/recenttables", own: append([]string{"agent/backup/binlog"}, agentGround...)},
	{dir: "agent/internal/upstream", own: append([]string{"agent/backup/binlog", "agent/internal/child"}, agentGround...)},
	{dir: "agent/internal/ownaccounts", own: append([]string{"agent/internal/child"}, agentGround...)},
	{dir: "agent/internal/shutdown", own: append([]string{"agent/backup/binlog", "agent/internal/crashes", "agent/internal/health", "agent/internal/keepers"}, agentGround...)},
	{dir: "agent/internal/binlogcut", own: append([]string{"agent/backup/binlog", "agent/internal/convert", "agent/internal/health", "agent/internal/shutdown"}, agentGround...)},
	{dir: "agent/internal/replication", own: append([]string{"agent/internal/convert", "agent/internal/health"}, agentGround...)},
	{dir: "agent/internal/backuplock", own: append([]string{"agent/internal/convert", "agent/internal/health", "agent/internal/keepers"}, agentGround...)},
	{dir: "agent/internal/restarter", own: append([]string{"agent/internal/health", "agent/internal/tasks"}, agentGround...)},
	{dir: "agent/internal/optionfiles", own: append([]string{"agent/internal/child", "agent/internal/health"}, agentGround...)},
	{dir: "agent/internal/tuner", own: append([]string{"agent/internal/child", "agent/internal/crashes", "agent/internal/health", "agent/internal/optionfiles"}, agentGround...)},
	{dir: "agent/internal/suspend", own: append([]string{"agent/internal/backuplock", "agent/internal/clients", "agent/internal/health", "agent/internal/keepers", "agent/internal/replication"}, agentGround...)},
	{dir: "agent/internal/reconcile", own: append([]string{"agent/internal/standby", "agent/internal/convert", "agent/internal/failsafe", "agent/internal/health", "agent/internal/keepers", "agent/internal/replication"}, agentGround...)},
	{dir: "cli", own: []string{"fsm", "cluster", "transport", "proxy", "agent", "cli"}},
	// A package of zeroctl imports a family of commands only if its row names that family.
	ctlPackage("*"),
	ctlPackage("backups", "configs", "users"),
	ctlPackage("benchmark", "sections"),
	ctlPackage("groups", "agents", "importer", "proxies", "switches"),
	ctlPackage("status", "groups", "keepers", "proxies", "tunnels"),
	ctlPackage("debug", "status"),
	ctlPackage("users", "configs"),
	ctlPackage("receivers", "configs"),
	ctlPackage("hosts", "backups", "configs", "switches", "users"),
	ctlPackage("repairs", "groups", "hosts", "users"),
	ctlPackage("sites", "configs", "users"),
	ctlPackage("secrets", "configs", "users"),
	ctlPackage("web", "backups", "groups", "proxies", "status"),
	{dir: "jepsen", own: []string{"fsm", "cluster", "transport", "proxy", "agent", "cli", "jepsen"}},
	// The kit imports nothing of zero, so the tests of every layer may import it.
	{dir: testkit + "/simnet", own: []string{"transport/lease"}},
	{dir: testkit, own: []string{}, libs: []string{"github.com/go-sql-driver/mysql"}},
}

const (
	hclog = "github.com/hashicorp/go-hclog"
	memdb = "github.com/hashicorp/go-memdb"
	// crypto/ed25519 derives its keys in another way than MariaDB's plugin.
	edwards = "filippo.io/edwards25519"
	yaml    = "github.com/goccy/go-yaml"
)

const (
	components = "cluster/keeper/internal/"
	keepertest = components + "keepertest"
	envtest    = components + "envtest"
	testkit    = "jepsen/testkit"
)

// component is the row for a component of the keeper. Every component may import the contract of features and the helpers that have no state.
// Its tests may run whole keepers.
func component(name string, others ...string) layer {
	own := []string{"cluster/keeper/feature", components + "control", components + "display", components + "phrase", components + "position", components + "propose", components + "scope", components + "sitekey", components + "suspension", components + "eligibility", components + "stops", "fsm", "transport"}
	return layer{dir: components + name, own: append(own, others...), tests: []string{"cluster/keeper"}}
}

// ctlShared are the packages that all of zeroctl's families of commands may import.
var ctlShared = []string{"app", "command", "complete", "connection", "describe", "exit", "files", "hangup", "input", "lists", "lookup", "printer", "tasks", "terminal", "text"}

// ctlPackage is the row for a package below cli/ctl/internal.
func ctlPackage(name string, families ...string) layer {
	const parent = "cli/ctl/internal/"
	own := []string{"agent", "cli/bench", "cli/daemon", "cli/internal", "fsm", "transport"}
	for _, other := range slices.Concat(ctlShared, families) {
		own = append(own, parent+other)
	}
	return layer{dir: parent + name, own: own}
}

// agentGround is what every component of the agent may import.
var agentGround = []string{"agent/internal/atrest", "agent/internal/database", "agent/internal/fileowner", "agent/internal/redact", "agent/internal/rolestate", "agent/internal/rolelock", "agent/internal/statefile", "agent/mysql", "transport"}

// impure are the packages through which a state machine could see anything but the log.
var impure = []string{"net", "os", "syscall", "math/rand", "crypto/rand", "log", "runtime", "plugin", "unsafe"}

// exclusive are the modules that stay in one corner, so that the others can do without.
var exclusive = map[string][]string{
	yaml:                                           {"transport/conf", "cli", "proxy/monitor"}, // a test there reads the Zabbix template
	memdb:                                          {"fsm", "cluster"},
	"github.com/hashicorp/raft":                    {"cluster", "jepsen"},
	"github.com/hashicorp/raft-boltdb":             {"cluster", "jepsen"},
	"github.com/hashicorp/raft-wal":                {"cluster", "jepsen"},
	"github.com/hashicorp/raft-autopilot":          {"cluster", "jepsen"},
	"go.etcd.io/bbolt":                             {"cluster", "jepsen"},
	"google.golang.org/grpc":                       {"agent/rpc", "jepsen", "proxy/node"}, // a test there calls through a tunnel
	"github.com/go-mysql-org/go-mysql":             {"agent"},
	"github.com/go-mysql-org/go-mysql/replication": {"agent/backup"},
	"github.com/minio/minio-go":                    {"agent/backup", "jepsen"},
	"github.com/spf13":                             {"cli"},
	"filippo.io/age":                               {"agent/backup/crypt"},
	"github.com/wneessen/go-mail":                  {components + "notify/receiver"},
}

// forTests are the modules that only tests, and jepsen, may import.
var forTests = []string{"go.uber.org/goleak", "github.com/anishathalye/porcupine", "github.com/hanwen/go-fuse",
	"github.com/vishvananda/netns", "github.com/grafana/grafana-foundation-sdk", "github.com/chromedp"}

// at resolves a row for DIR/* to the folder that holds dir.
func (l layer) at(dir string) layer {
	if parent, each := strings.CutSuffix(l.dir, "*"); each && strings.HasPrefix(dir, parent) {
		folder, _, _ := strings.Cut(dir[len(parent):], "/")
		l.dir = parent + folder
		l.own = append([]string{l.dir}, l.own...)
	}
	return l
}

func layerOf(dir string) (layer, bool) {
	var best layer
	for _, l := range layers {
		if l = l.at(dir); within(dir, l.dir) && len(l.dir) >= len(best.dir) {
			best = l
		}
	}
	return best, best.dir != ""
}

func anyWithin(p string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return within(p, dir) })
}

func importRules(t *tree) []string {
	var bad []string
	for _, f := range t.source {
		l, ok := layerOf(f.dir)
		if !ok {
			bad = append(bad, t.at(f.ast.Package, "%s is in no layer: the table of allowed imports does not know it", f.dir))
			continue
		}
		f.imports(func(spec *ast.ImportSpec, p string) {
			if why := l.refuses(f, p); why != "" {
				bad = append(bad, t.at(spec.Pos(), "%s imports %s: %s", f.dir, p, why))
			}
		})
	}
	return bad
}

// refuses says why a file of the layer may not import p, or nothing.
func (l layer) refuses(f sourceFile, p string) string {
	if own, ok := strings.CutPrefix(p, module+"/"); ok {
		if f.test && (within(own, testkit) || anyWithin(own, l.tests)) {
			return ""
		}
		if !anyWithin(own, l.own) || anyWithin(own, l.not) {
			return l.dir + " may import of zero only " + strings.Join(l.own, ", ") + except(l.not)
		}
		return ""
	}
	if first, _, _ := strings.Cut(p, "/"); !strings.Contains(first, ".") { // the standard library
		if !f.test && anyWithin(p, l.noStd) {
			return l.dir + " is pure: the same bytes in, the same state out"
		}
		return ""
	}
	if anyWithin(p, forTests) {
		if f.test || within(f.dir, "jepsen") {
			return ""
		}
		return "it is for tests"
	}
	if l.libs != nil && !anyWithin(p, l.libs) {
		return l.dir + " may import from elsewhere only " + strings.Join(append([]string{"std"}, l.libs...), ", ")
	}
	for lib, dirs := range exclusive {
		if within(p, lib) && !anyWithin(f.dir, dirs) {
			return "only " + strings.Join(dirs, ", ") + " may import " + lib
		}
	}
	return ""
}

func except(dirs []string) string {
	if len(dirs) == 0 {
		return ""
	}
	return " except " + strings.Join(dirs, ", ")
}

func TestImports(t *testing.T) { obey(t, importRules) }

func TestImportRulesCanFail(t *testing.T) {
	z := func(dir string) string { return module + "/" + dir }
	file := func(p string, imports ...string) map[string]string {
		text := "package p\n"
		for _, i := range imports {
			text += "import _ \"" + i + "\"\n"
		}
		return map[string]string{p: text}
	}
	canFail(t, importRules, []badCase{
		{name: "fsm as it is", files: file("fsm/a.go", memdb, "time", "errors", z("fsm/codec"))},
		{name: "fsm with os", files: file("fsm/a.go", "os"), want: "fsm/a.go:2: fsm imports os: fsm is pure"},
		{name: "fsm with net/http", files: file("fsm/a.go", "net/http"), want: "pure"},
		{name: "below fsm with random", files: file("fsm/codec/a.go", "math/rand/v2"), want: "pure"},
		{name: "fsm's test with os", files: file("fsm/a_test.go", "os", "math/rand")},
		{name: "fsm with a logger", files: file("fsm/a.go", hclog), want: "only std, " + memdb},
		{name: "fsm with transport", files: file("fsm/a.go", z("transport/api")), want: "may import of zero only fsm"},
		{name: "fsm's test with transport", files: file("fsm/a_test.go", z("transport/api")), want: "only fsm"},
		{name: "transport with fsm", files: file("transport/wire/a.go", z("fsm")), want: "only transport"},
		{name: "transport with cluster", files: file("transport/a.go", z("cluster")), want: "only transport"},
		{name: "wire with YAML", files: file("transport/wire/a.go", yaml), want: "only std, " + hclog},
		{name: "conf with YAML", files: file("transport/conf/a.go", yaml+"/ast", z("transport/api"))},
		{name: "agent with YAML", files: file("agent/a.go", yaml), want: "only transport/conf, cli"},
		{name: "cli with YAML and cobra", files: file("cli/a.go", yaml, "github.com/spf13/cobra")},
		{name: "api with a logger", files: file("transport/api/a.go", hclog), want: "only std"},
		{name: "api with wire", files: file("transport/api/a.go", z("transport/wire")), want: "only transport/api"},
		{name: "cluster as it is", files: file("cluster/a.go", z("fsm"), z("transport"), "github.com/hashicorp/raft", "go.etcd.io/bbolt")},
		{name: "cluster with keeper", files: file("cluster/a.go", z("cluster/keeper")), want: "except cluster/keeper"},
		{name: "below cluster with keeper", files: file("cluster/store/a.go", z("cluster/keeper/x")), want: "except cluster/keeper"},
		{name: "keeper as it is", files: file("cluster/keeper/a.go", z("fsm"), z("transport/wire"), z("cluster/keeper/x"))},
		{name: "keeper with cluster", files: file("cluster/keeper/a.go", z("cluster")), want: "cluster/keeper may import of zero only"},
		{name: "keeper's test with cluster", files: file("cluster/keeper/a_test.go", z("cluster"))},
		{name: "keeper with keepertest", files: file("cluster/keeper/a.go", z(keepertest)), want: "except " + keepertest},
		{name: "a new feature", files: file("cluster/keeper/x/a.go", z("cluster/keeper/feature"), z("cluster/keeper/x/y"), z("fsm"), z("transport/rpc"))},
		{name: "a feature with the keeper", files: file("cluster/keeper/x/a.go", z("cluster/keeper")), want: "cluster/keeper/x may import of zero only"},
		{name: "a feature with another", files: file("cluster/keeper/x/y/a.go", z("cluster/keeper/watch")), want: "cluster/keeper/x may import of zero only"},
		{name: "the contract with a feature", files: file("cluster/keeper/feature/a.go", z("cluster/keeper/watch")), want: "may import of zero only"},
		{name: "a feature with keepertest", files: file("cluster/keeper/x/a.go", z(keepertest)), want: "may import of zero only"},
		{name: "a feature's test with keepertest", files: file("cluster/keeper/x/a_test.go", z(keepertest))},
		{name: "a new component", files: file(components+"x/a.go", z("cluster/keeper/feature"), z(components+"propose"), z(components+"x/y"))},
		{name: "a component with the keeper", files: file(components+"fleet/a.go", z("cluster/keeper")), want: "fleet may import of zero only"},
		{name: "switching with fleet", files: file(components+"switching/a.go", z(components+"fleet"))},
		{name: "fleet with switching", files: file(components+"fleet/a.go", z(components+"switching")), want: "fleet may import of zero only"},
		{name: "a component with health", files: file(components+"switching/a.go", z(components+"health")), want: "switching may import of zero only"},
		{name: "a component's test with keepertest", files: file(components+"x/a_test.go", z(keepertest), z(envtest))},
		{name: "a component with envtest", files: file(components+"fleet/a.go", z(envtest)), want: "fleet may import of zero only"},
		{name: "a feature with a component", files: file("cluster/keeper/x/a.go", z(components+"fleet")), want: "cluster/keeper/x may import of zero only"},
		{name: "rpc with the client", files: file("transport/rpc/a.go", z("transport")), want: "only transport/api, transport/wire"},
		{name: "proxy with agent", files: file("proxy/a.go", z("agent/mysql")), want: "only proxy, transport"},
		{name: "proxy with cluster", files: file("proxy/mysql/a.go", z("cluster")), want: "only proxy, transport"},
		{name: "agent with proxy", files: file("agent/a_test.go", z("proxy")), want: "only agent, transport"},
		{name: "agent with fsm", files: file("agent/a.go", z("fsm")), want: "only agent, transport"},
		{name: "an agent's component as it is", files: file("agent/internal/x/a.go", z("agent/internal/rolestate"), z("agent/mysql"), z("transport/api"))},
		{name: "a component with the agent", files: file("agent/internal/x/a.go", z("agent")), want: "agent/internal/x may import of zero only"},
		{name: "the lease with health", files: file("agent/internal/lease/a.go", z("agent/internal/health")), want: "may import of zero only"},
		{name: "health with replication", files: file("agent/internal/health/a.go", z("agent/internal/replication")), want: "may import of zero only"},
		{name: "failsafe with the lease", files: file("agent/internal/failsafe/a.go", z("agent/internal/lease")), want: "may import of zero only"},
		{name: "gRPC in its corner", files: file("agent/rpc/a.go", "google.golang.org/grpc/codes")},
		{name: "gRPC elsewhere", files: file("agent/a.go", "google.golang.org/grpc"), want: "only agent/rpc"},
		{name: "raft in cli", files: file("cli/a.go", "github.com/hashicorp/raft"), want: "only cluster"},
		{name: "raft-boltdb in proxy", files: file("proxy/a.go", "github.com/hashicorp/raft-boltdb/v2"), want: "only cluster"},
		{name: "cobra in agent", files: file("agent/a.go", "github.com/spf13/cobra"), want: "only cli"},
		{name: "a new family of commands", files: file("cli/ctl/internal/x/a.go", z("cli/ctl/internal/app"), z("cli/internal/view"))},
		{name: "a shared package with a family", files: file("cli/ctl/internal/lookup/a.go", z("cli/ctl/internal/groups")), want: "lookup may import of zero only"},
		{name: "cli with jepsen", files: file("cli/a.go", z("jepsen/fleet")), want: "cli may import of zero only"},
		{name: "a test with jepsen", files: file("proxy/a_test.go", z("jepsen/fleet")), want: "only proxy, transport"},
		{name: "a test with the kit", files: file("proxy/a_test.go", z(testkit))},
		{name: "a program with the kit", files: file("proxy/a.go", z(testkit)), want: "only proxy, transport"},
		{name: "the kit with a layer", files: file(testkit+"/a.go", z("agent/mysql")), want: "jepsen/testkit may import of zero only"},
		{name: "goleak in a test", files: file("fsm/a_test.go", "go.uber.org/goleak")},
		{name: "goleak in a program", files: file("cli/a.go", "go.uber.org/goleak"), want: "for tests"},
		{name: "porcupine in jepsen", files: file("jepsen/model/a.go", "github.com/anishathalye/porcupine", z("fsm"))},
		{name: "an unknown folder", files: file("util/a.go"), want: "in no layer"},
		{name: "another build", files: map[string]string{"fsm/a.go": "//go:build nohold\n\npackage p\nimport _ \"os\"\n"}, want: "pure"},
		{name: "names alike", files: file("proxy/a.go", z("proxylink")), want: "only proxy, transport"},
	})
}

// TestLayersAreUsed keeps the table from rotting: a row for a folder that is gone would be dead.
func TestLayersAreUsed(t *testing.T) {
	tree := house(t)
	for _, l := range layers {
		if !slices.ContainsFunc(tree.source, func(f sourceFile) bool { return within(f.dir, l.at(f.dir).dir) }) {
			t.Errorf("the table of allowed imports has a row for %s, which has no Go files", l.dir)
		}
	}
}
