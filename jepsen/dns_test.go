package jepsen

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// unixDialers are the files that dial only Unix sockets.
var unixDialers = []string{"cli/daemon/notify.go", "cli/internal/serviceaddress/wish.go", "cli/internal/reload/control.go", "cli/internal/supervise/control.go", "cli/zeroproxy/listen.go"}

// bareDialers finds files that dial without transport/resolve. Their links would fail with DNS.
func bareDialers(t *tree) (bad []string) {
	qualified(t, func(f sourceFile, pkg string, name *ast.Ident, _ *ast.CompositeLit) {
		if pkg != "net" && pkg != "crypto/tls" || !strings.HasPrefix(name.Name, "Dial") {
			return
		}
		excused := f.dir == "transport/resolve" || slices.Contains(unixDialers, f.path)
		f.imports(func(_ *ast.ImportSpec, p string) { excused = excused || p == module+"/transport/resolve" })
		if !excused {
			bad = append(bad, t.at(name.Pos(), "%s.%s fails while DNS fails: use resolve.Dialer", pkg, name.Name))
		}
	})
	return bad
}

func TestLinksOutlastDNS(t *testing.T) { obey(t, bareDialers) }

func TestBareDialersCanFail(t *testing.T) {
	const bare = "package p\nimport \"net\"\nvar _ net.Dialer\n"
	canFail(t, bareDialers, []badCase{
		{name: "a bare dialer", files: map[string]string{"proxy/a.go": bare}, want: "use resolve.Dialer"},
		{name: "a Unix socket", files: map[string]string{unixDialers[0]: bare}},
	})
}
