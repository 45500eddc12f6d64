package mysql

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// adapters are the types that may hold a session, besides the Server that owns all sessions.
var adapters = map[string]string{
	"replayHost":   "a replay takes tickets, connects and sends its steps as the session does",
	"outcomeHost":  "the examination of a lost commit needs the session's ticket and account, and a KILL must end it",
	"snapshotHost": "a split transaction sends statements on the session's connection, and answers its client",
}

func TestOnlyAdaptersHoldASession(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	fset, holders := token.NewFileSet(), map[string]bool{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.TypeSpec:
				name := n.Name.Name
				holders[name] = namesSession(n.Type)
				if holders[name] && name != "Server" && adapters[name] == "" {
					t.Errorf("%s: %s holds a session: give it state of its own, or write methods of session", path, name)
				}
			case *ast.FuncDecl:
				if n.Recv == nil {
					if namesSession(n.Type.Params) {
						t.Errorf("%s: %s takes a session: make it a method", path, n.Name)
					}
				} else if receiver := strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*"); adapters[receiver] != "" && branches(n) {
					t.Errorf("%s: %s.%s decides something: move that to the session or to a part", path, receiver, n.Name)
				}
			}
		}
	}
	for name := range adapters {
		if !holders[name] {
			t.Errorf("%s holds no session: remove it from adapters", name)
		}
	}
}

// namesSession reports whether a type or a list of parameters mentions the session, directly or through an adapter.
func namesSession(root ast.Node) (found bool) {
	ast.Inspect(root, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.Field: // its name does not count
			found = found || namesSession(n.Type)
			return false
		case *ast.Ident:
			found = found || n.Name == "session" || adapters[n.Name] != ""
		}
		return true
	})
	return found
}

func branches(f *ast.FuncDecl) bool {
	for node := range ast.Preorder(f) {
		switch n := node.(type) {
		case *ast.IfStmt, *ast.SwitchStmt, *ast.TypeSwitchStmt, *ast.SelectStmt, *ast.ForStmt, *ast.RangeStmt:
			return true
		case *ast.BinaryExpr:
			if n.Op == token.LAND || n.Op == token.LOR {
				return true
			}
		}
	}
	return false
}
