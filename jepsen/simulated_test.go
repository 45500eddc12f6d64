package jepsen

import (
	"go/ast"
	"go/token"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// isStalled reports whether `make stall` runs the tests of a directory.
func isStalled(dir string) bool {
	if within(dir, "agent/internal/database") { // its tests run real servers
		return false
	}
	return slices.Contains([]string{"cluster", "agent", "agent/guard", "proxy"}, dir) || anyWithin(dir, []string{"cluster/keeper", "agent/internal"})
}

var (
	// leavesProcess matches the names that open a kernel socket, or start a process or a server.
	leavesProcess = regexp.MustCompile(`^((net|tls)\.(Dial.*|Listen(Config|Packet|TCP|UDP|Unix)?)|httptest\.New(TLS|Unstarted)?Server|exec\.Command.*|testkit\.(Need.*|Start.*|NewPorts))$`)
	// usesClock matches the names whose result a stall can change.
	usesClock   = regexp.MustCompile(`^(time\.(After|AfterFunc|Sleep|Since|Until|Tick|NewTimer|NewTicker)|context\.With(Timeout|Deadline).*|testkit\.(Await|Eventually|Poll|Patience)|simnet\.Listen)$`)
	opensBubble = regexp.MustCompile(`^(simnet\.(Bubble|Run)|synctest\.Test)$`)
)

// testCode maps each function and variable of the tests and their rigs to the names that it mentions.
// Keys are "dir name", and "dir .name" for all methods of that name, because the tree is parsed without types.
// A name of any other package is "package.Name".
type testCode map[string][]string

var keeperRigs = []string{keepertest, envtest}

func readTestCode(t *tree) testCode {
	code := testCode{}
	for _, f := range t.source {
		if !isStalled(f.dir) || !f.test && !slices.Contains(keeperRigs, f.dir) {
			continue
		}
		add := func(name string, n ast.Node) { code[f.dir+" "+name] = append(code[f.dir+" "+name], namesIn(f, n)...) }
		ast.Inspect(f.ast, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if n.Recv != nil {
					add("."+n.Name.Name, n)
				} else {
					add(n.Name.Name, n)
				}
				return false
			case *ast.ValueSpec:
				for i, value := range n.Values {
					add(n.Names[i].Name, value)
				}
				return false
			}
			return true
		})
	}
	return code
}

// namesIn returns what a declaration mentions, without its parameters and local variables.
func namesIn(f sourceFile, declaration ast.Node) (names []string) {
	prefixes := map[string]string{}
	f.imports(func(_ *ast.ImportSpec, p string) { prefixes[path.Base(p)] = path.Base(p) + "." })
	for _, rig := range keeperRigs {
		prefixes[path.Base(rig)] = rig + " "
	}
	local := map[string]bool{"_": true}
	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			for _, name := range n.Names {
				local[name.Name] = true
			}
		case *ast.AssignStmt:
			for _, left := range n.Lhs {
				if name, ok := left.(*ast.Ident); ok && n.Tok == token.DEFINE {
					local[name.Name] = true
				}
			}
		case *ast.KeyValueExpr:
			ast.Inspect(n.Value, visit)
			return false
		case *ast.CallExpr:
			// An exported method, such as Write, is more often a library's than the rig's.
			if method, ok := n.Fun.(*ast.SelectorExpr); ok && !method.Sel.IsExported() {
				names = append(names, f.dir+" ."+method.Sel.Name)
			}
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && prefixes[x.Name] != "" {
				names = append(names, prefixes[x.Name]+n.Sel.Name)
			}
			ast.Inspect(n.X, visit)
			return false
		case *ast.Ident:
			if !local[n.Name] {
				names = append(names, f.dir+" "+n.Name)
			}
		}
		return true
	}
	ast.Inspect(declaration, visit)
	return names
}

// reach returns the names that key mentions, directly or through other test code.
func (c testCode) reach(key string) []string {
	seen := map[string]bool{}
	for queue := []string{key}; len(queue) > 0; queue = queue[1:] {
		if !seen[queue[0]] {
			seen[queue[0]] = true
			queue = append(queue, c[queue[0]]...)
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// undeclaredRealTime finds the tests that a stall could fail, and that do not say why they need real time.
func undeclaredRealTime(t *tree) (bad []string) {
	code := readTestCode(t)
	for _, key := range slices.Sorted(maps.Keys(code)) {
		if _, name, _ := strings.Cut(key, " "); !strings.HasPrefix(name, "Test") || name == "TestMain" {
			continue
		}
		names := code.reach(key)
		outside, clock := slices.IndexFunc(names, leavesProcess.MatchString), slices.IndexFunc(names, usesClock.MatchString)
		switch {
		case slices.Contains(names, "simnet.RealTime"):
		case outside >= 0:
			bad = append(bad, key+" uses "+names[outside]+": use simnet's network, or say what it needs with simnet.RealTime")
		case clock >= 0 && !slices.ContainsFunc(names, opensBubble.MatchString):
			bad = append(bad, key+" uses "+names[clock]+" in real time: run it in simnet.Bubble, or say what it needs with simnet.RealTime")
		}
	}
	return bad
}

func TestRealTimeIsDeclared(t *testing.T) { obey(t, undeclaredRealTime) }

func TestUndeclaredRealTimeCanFail(t *testing.T) {
	const head = "package p\nimport (\"net\"; \"os/exec\"; \"time\"; \"x/simnet\"; \"x/testkit\")\n"
	test := func(dir, body string) map[string]string {
		return map[string]string{
			dir + "/a_test.go":   head + "func TestA() { " + body + " }",
			dir + "/rig_test.go": head + "var eventually = testkit.Eventually\nfunc (rig) start() { exec.Command() }",
			keepertest + "/a.go": head + "func Start() { simnet.Listen() }",
		}
	}
	canFail(t, undeclaredRealTime, []badCase{
		{name: "a sleep", files: test("agent", "time.Sleep(1)"), want: "agent TestA uses time.Sleep in real time"},
		{name: "a wait of the rig", files: test("proxy", "eventually()"), want: "testkit.Eventually"},
		{name: "a variable of that name", files: test("proxy", "eventually := 1; print(eventually)")},
		{name: "keepers", files: test("cluster/keeper/x", "keepertest.Start()"), want: "simnet.Listen"},
		{name: "a wait in a bubble", files: test("proxy", "simnet.Bubble(t, func() { eventually() })")},
		{name: "a socket in a bubble", files: test("cluster", "simnet.Bubble(t, func() { net.Listen() })"), want: "net.Listen"},
		{name: "a process", files: test("agent", "r.start()"), want: "exec.Command"},
		{name: "a declared process", files: test("agent", `simnet.RealTime(t, "a guard"); r.start()`)},
		{name: "another package", files: test("proxy/mysql", "net.Listen()")},
	})
}
