package jepsen

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"testing"
)

// statfsCallers may call statfs. The two in jepsen fill a volume to its last block, and need the block size.
var statfsCallers = []string{"transport/durable", "jepsen/fault/disk/filler.go", "jepsen/suites/healthy/disks_test.go"}

// doubled is an expression that a package doubles.
type doubled struct{ dir, what string }

// noBackoffs are the doublings that wait.Backoff does not replace.
var noBackoffs = []doubled{
	{"cluster", "step"},                  // of a search
	{"cluster", "c.vain"},                // a number of commits
	{"fsm", "firstLock"},                 // fsm imports no other layer
	{"jepsen/fleet/load", "l.stride"},    // a share of the writes
	{"jepsen/testkit/simnet", "size"},    // of a buffer
	{"transport", "a.patience"},          // a number of requests
	{"transport/stream", "c.patience()"}, // a timeout, which each connection measures anew
}

func statfsRule(t *tree) (bad []string) {
	for _, f := range t.source {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if s, ok := n.(*ast.SelectorExpr); ok && (s.Sel.Name == "Statfs" || s.Sel.Name == "Fstatfs") && !anyWithin(f.path, statfsCallers) {
				bad = append(bad, t.at(s.Pos(), "%s: use durable.VolumeOf or durable.VolumeOfFile", types.ExprString(s)))
			}
			return true
		})
	}
	return bad
}

func doublingRule(t *tree) (bad []string) {
	eachDoubling(t, func(d doubled, pos token.Pos) {
		if !slices.Contains(noBackoffs, d) {
			bad = append(bad, t.at(pos, "%s doubles: use wait.Backoff, or list it in noBackoffs if it is no pause", d.what))
		}
	})
	return bad
}

// bitPattern matches the left side of a shift that places bits: 1<<n, Flags(1)<<n or uint64(b)<<n.
var bitPattern = regexp.MustCompile(`^(\d\w*$|\w+\(1\)$|u?int\d*\(|byte\()`)

// eachDoubling finds the variables that are assigned twice their value, and the shifts by a count.
func eachDoubling(t *tree, found func(doubled, token.Pos)) {
	for _, f := range t.source {
		if f.test || f.dir == "transport/wait" {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.AssignStmt:
				for i, value := range n.Rhs {
					if op, ok := shortAssignments[n.Tok]; ok {
						value = &ast.BinaryExpr{X: n.Lhs[i], Op: op, Y: value}
					}
					if name := types.ExprString(n.Lhs[i]); hasTwice(value, name) {
						found(doubled{f.dir, name}, n.Pos())
					}
				}
			case *ast.BinaryExpr:
				if _, fixed := n.Y.(*ast.BasicLit); n.Op == token.SHL && !fixed && !bitPattern.MatchString(types.ExprString(n.X)) {
					found(doubled{f.dir, types.ExprString(n.X)}, n.Pos())
				}
			}
			return true
		})
	}
}

var shortAssignments = map[token.Token]token.Token{token.MUL_ASSIGN: token.MUL, token.SHL_ASSIGN: token.SHL, token.ADD_ASSIGN: token.ADD}

func hasTwice(value ast.Expr, name string) bool {
	for n := range ast.Preorder(value) {
		if b, ok := n.(*ast.BinaryExpr); ok && slices.Contains([]string{"2 * " + name, name + " * 2", name + " << 1", name + " + " + name}, types.ExprString(b)) {
			return true
		}
	}
	return false
}

func TestOneStatfs(t *testing.T)  { obey(t, statfsRule) }
func TestOneBackoff(t *testing.T) { obey(t, doublingRule) }

func TestListedDoublingsExist(t *testing.T) {
	seen := map[doubled]bool{}
	eachDoubling(house(t), func(d doubled, _ token.Pos) { seen[d] = true })
	for _, d := range noBackoffs {
		if !seen[d] {
			t.Errorf("%s no longer doubles %s: remove it from noBackoffs", d.dir, d.what)
		}
	}
}

func TestOnceRulesCanFail(t *testing.T) {
	in := func(dir, body string) map[string]string {
		return map[string]string{dir + "/a.go": "package p\nfunc f() {" + body + "}\n"}
	}
	canFail(t, statfsRule, []badCase{
		{name: "Statfs", files: in("agent", "syscall.Statfs(dir, &s)"), want: "agent/a.go:2: syscall.Statfs: use durable.VolumeOf"},
		{name: "Fstatfs as a value", files: in("proxy", "stat := unix.Fstatfs"), want: "unix.Fstatfs"},
		{name: "in durable", files: in("transport/durable", "syscall.Statfs(dir, &s)")},
	})
	canFail(t, doublingRule, []badCase{
		{name: "a loop", files: in("agent", "for d := first; ; d *= 2 {}"), want: "agent/a.go:2: d doubles"},
		{name: "a bounded field", files: in("agent", "n, r.d = 0, min(max(2*r.d, first), last)"), want: "r.d doubles"},
		{name: "a sum", files: in("agent", "d += d"), want: "d doubles"},
		{name: "a shift by one", files: in("agent", "d <<= 1"), want: "d doubles"},
		{name: "a shift by a count", files: in("agent", "sleep(20*time.Millisecond << tries)"), want: "Millisecond doubles"},
		{name: "listed", files: in("cluster", "step *= 2")},
		{name: "listed for another package", files: in("cluster/keeper", "step *= 2"), want: "step doubles"},
		{name: "other arithmetic", files: in("agent", "d = 2*beat; bits |= 1<<n | uint64(b)<<n; size = mib<<20")},
		{name: "in wait", files: in("transport/wait", "d *= 2")},
	})
}
