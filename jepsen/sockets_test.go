package jepsen

import (
	"go/ast"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// linkDir makes every client and listener between zero's programs.
const linkDir = "cli/internal/link"

var (
	// linkMakers are the names, by package, that only linkDir may use.
	linkMakers = map[string]*regexp.Regexp{
		module + "/transport":     regexp.MustCompile(`^(NewClient|NewServer|NewMux)$`),
		module + "/proxy/ingress": regexp.MustCompile(`^Listen$`),
	}
	// socketMakers are the names, by package, that open a socket. Only linkDir and ownSockets may use them.
	socketMakers = map[string]*regexp.Regexp{
		"net":                          regexp.MustCompile(`^(Dial.*|Listen(Config|IP|Packet|TCP|UDP|Unix|Unixgram)?)$`),
		"crypto/tls":                   regexp.MustCompile(`^(Dial.*|Listen)$`),
		"net/http":                     regexp.MustCompile(`^ListenAndServe`),
		module + "/transport/tcpalive": regexp.MustCompile(`^Dialer$`),
		module + "/transport/relay":    regexp.MustCompile(`^Listen$`),
		module + "/transport/resolve":  regexp.MustCompile(`^Dialer$`),
		module + "/transport/stream":   regexp.MustCompile(`^Dial$`),
		module + "/transport/tunnel":   regexp.MustCompile(`^Dial$`),
	}
	// dialling are the types, by package, that dial on their own unless a program sets their field Dial.
	dialling = map[string]string{module + "/agent/clone": "Config", module + "/proxy/traffic": "Sections"}
)

// ownSockets are the files and directories that open sockets themselves, and why.
var ownSockets = map[string]string{
	"agent/backup/store":                  "object storage",
	"agent/clone/link.go":                 "the default of Config.Dial",
	"agent/internal/upstream/dial.go":     "the source of a standby, which is a database server or a proxy",
	"agent/internal/database":             "database servers",
	"agent/rpc":                           "the gRPC port, for other software and with its own TLS",
	"agent/tunnel":                        "tunnels, with their own TLS and identities",
	"cli/ctl/internal/web/console.go":     "the console, for browsers",
	"cli/ctl/internal/tunnels/connect.go": "the local port for an operator's program",
	"cli/daemon/http.go":                  "health and metrics",
	"cli/daemon/notify.go":                "systemd",
	"cli/internal/serviceaddress":         "the service address: its MySQL clients, VRRP, and the socket of zeroaddress",
	"cli/internal/reload/control.go":      "the socket for reloads, in the data directory",
	"cli/internal/setup/console.go":       "checks of the console's port",
	"cli/internal/supervise/control.go":   "the socket that starts and stops the server, in the volume",
	"cli/zeroproxy/listen.go":             "MySQL clients",
	"cli/zeroproxy/zabbix.go":             "a Zabbix server",
	"cluster/config.go":                   "the default of Config.Dial",
	"cluster/keeper/monitor/exchange":     "Zabbix proxies",
	"cluster/keeper/monitor/remotewrite":  "receivers of metrics",
	"transport/tcpalive":                  "database servers",
	"proxy/ingress/listen.go":             "the frame port, which linkDir opens",
	"proxy/monitor":                       "Zabbix servers",
	"proxy/mysql":                         "database servers",
	"proxy/node/peers.go":                 "tunnels, with their own TLS and identities",
	"proxy/node/ports.go":                 "the visitors of transfers",
	"proxy/traffic/sections.go":           "the default of Sections.Dial",
	"transport/client.go":                 "the default of ClientConfig.Dial",
	"transport/datagram":                  "the visitors of UDP transfers",
	"transport/relay":                     "the frame port, and the targets of services",
	"transport/resolve":                   "the dialer of all the others",
	"proxy/server_identity.go":            "database servers",
	"cluster/keeper/hook/webhook.go":      "receivers of webhooks",

	"cluster/keeper/internal/notify/receiver": "mail servers and other receivers of messages",

	"transport/stream": "tunnels, with their own TLS and identities",
	"transport/tunnel": "tunnels, with their own TLS and identities",
}

// qualified calls fn for each use of another package's name in the programs' code. lit is set for a composite literal's type.
func qualified(t *tree, fn func(f sourceFile, pkg string, name *ast.Ident, lit *ast.CompositeLit)) {
	for _, f := range t.source {
		if f.test || anyWithin(f.dir, []string{"jepsen", keepertest, linkDir}) {
			continue
		}
		packages := map[string]string{}
		f.imports(func(spec *ast.ImportSpec, p string) {
			name := path.Base(p)
			if spec.Name != nil {
				name = spec.Name.Name
			}
			packages[name] = p
		})
		literals := map[ast.Node]*ast.CompositeLit{}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CompositeLit:
				literals[n.Type] = n
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && packages[x.Name] != "" {
					fn(f, packages[x.Name], n.Sel, literals[n])
				}
			}
			return true
		})
	}
}

func isMaker(makers map[string]*regexp.Regexp, pkg string, name *ast.Ident) bool {
	return makers[pkg] != nil && makers[pkg].MatchString(name.Name)
}

func setsDial(field ast.Expr) bool {
	if pair, ok := field.(*ast.KeyValueExpr); ok {
		key, ok := pair.Key.(*ast.Ident)
		return ok && key.Name == "Dial"
	}
	return false
}

// strayLinks finds links that bypass linkDir. What is set there for all links would not hold for them.
func strayLinks(t *tree) (bad []string) {
	excused := slices.Collect(maps.Keys(ownSockets))
	qualified(t, func(f sourceFile, pkg string, name *ast.Ident, lit *ast.CompositeLit) {
		used := path.Base(pkg) + "." + name.Name
		switch {
		case isMaker(linkMakers, pkg, name):
			bad = append(bad, t.at(name.Pos(), "%s makes a link: ask %s for it", used, linkDir))
		case isMaker(socketMakers, pkg, name) && !anyWithin(f.path, excused):
			bad = append(bad, t.at(name.Pos(), "%s opens a socket: ask %s for it, or give the reason in ownSockets", used, linkDir))
		case lit != nil && dialling[pkg] == name.Name && !slices.ContainsFunc(lit.Elts, setsDial):
			bad = append(bad, t.at(name.Pos(), "%s would dial on its own: set Dial from %s", used, linkDir))
		}
	})
	return bad
}

func TestLinksAreMadeInOnePlace(t *testing.T) { obey(t, strayLinks) }

func TestOwnSocketsAreUsed(t *testing.T) {
	unused := maps.Clone(ownSockets)
	qualified(house(t), func(f sourceFile, pkg string, name *ast.Ident, _ *ast.CompositeLit) {
		if isMaker(socketMakers, pkg, name) {
			maps.DeleteFunc(unused, func(place, _ string) bool { return within(f.path, place) })
		}
	})
	for place, why := range unused {
		t.Errorf("%s opens no socket (%s): remove its row", place, why)
	}
}

func TestStrayLinksCanFail(t *testing.T) {
	file := func(p, imported, use string) map[string]string {
		return map[string]string{p: "package p\nimport " + strings.ReplaceAll(imported, "zero/", module+"/") + "\nvar _ = " + use + "\n"}
	}
	canFail(t, strayLinks, []badCase{
		{name: "a client in its place", files: file(linkDir+"/a.go", `"zero/transport"`, "transport.NewClient")},
		{name: "a client in a program", files: file("cli/ctl/a.go", `"zero/transport"`, "transport.NewClient"), want: "cli/ctl/a.go:3: transport.NewClient makes a link"},
		{name: "a server in a library", files: file("agent/a.go", `"zero/transport"`, "transport.NewServer"), want: "makes a link"},
		{name: "under another name", files: file("cli/a.go", `tr "zero/transport"`, "tr.NewMux"), want: "transport.NewMux"},
		{name: "a client beside an own socket", files: file("cli/zeroproxy/zabbix.go", `"zero/transport"`, "transport.NewClient"), want: "makes a link"},
		{name: "a client in a test", files: file("cli/a_test.go", `"zero/transport"`, "transport.NewClient")},
		{name: "a dialer", files: file("cli/zeroagent/a.go", `"net"`, "new(net.Dialer)"), want: "net.Dialer opens a socket"},
		{name: "a listener", files: file("proxy/a.go", `"net"`, "net.Listen"), want: "opens a socket"},
		{name: "the type of listeners", files: file("proxy/a.go", `"net"`, "net.Listener(nil)")},
		{name: "an own socket", files: file("cli/daemon/http.go", `"net"`, "net.Listen")},
		{name: "a library with Dial", files: file("cli/a.go", `"zero/agent/clone"`, "clone.Config{Dial: d}")},
		{name: "a library without Dial", files: file("cli/a.go", `"zero/agent/clone"`, "clone.Config{}"), want: "would dial on its own"},
	})
}
