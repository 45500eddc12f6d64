package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

const released = `package lib
const C int = 1
var V []string
func F(a int, b ...string) {}
func G[T any](T) {}
type S struct{ A int }
func (S) Value() {}
func (*S) Pointer(int) {}
type I interface{ M() }
type N uint8
type Alias = N
type Box[T any] struct{ Item T }
func (Box[T]) Put(T) {}
type hidden int
func H(hidden) {}
`

// only is an importer of one package.
type only struct{ p *types.Package }

func (o only) Import(string) (*types.Package, error) { return o.p, nil }

// compile checks one file. The package lib_internal gets the path lib/internal.
func compile(text string, imported *types.Package) (*types.Package, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "a.go", text, 0)
	if err != nil {
		return nil, err
	}
	return (&types.Config{Importer: only{imported}}).Check(strings.ReplaceAll(file.Name.Name, "_", "/"), fset, []*ast.File{file}, nil)
}

func TestOnlyBreakingChangesFail(t *testing.T) {
	old, err := compile(released, nil)
	if err != nil {
		t.Fatal(err)
	}
	file := uses([]*types.Package{old}, nil)
	for _, tt := range []struct {
		from, to string
		breaks   bool
	}{
		{"A int", "A, B int", false},
		{"type N uint8", "type Moved uint8; type N = Moved", false},
		{"const C", "var C", true},
		{"C int", "C int64", true},
		{"V []string", "V []byte", true},
		{"...string", "[]string", true},
		{"G[T any]", "G[T comparable]", true},
		{"A int", "A int64", true},
		{"A int", "A int; B []int", true},
		{"struct{ A int }", "struct{ E }; type E struct{ A int }", false}, // a literal may name a promoted field
		{"struct{ A int }", "struct{ *E }; type E struct{ A int }", true},
		{"(S) Value", "(*S) Value", true},
		{"Pointer(int)", "Pointer()", true},
		{"M()", "M(); More()", true},
		{"M()", "", true},
		{"uint8", "uint16", true},
		{"Alias =", "Alias", true},
		{"Put(T)", "Put(*T)", true},
		{"func H", "func h", true},
	} {
		changed, err := compile(strings.Replace(released, tt.from, tt.to, 1), nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := compile(file, changed); (err != nil) != tt.breaks {
			t.Errorf("%q to %q: got %v, want a break: %t", tt.from, tt.to, err, tt.breaks)
		}
	}
}

func TestWithdrawnNamesMayChange(t *testing.T) {
	old, err := compile(released, nil)
	if err != nil {
		t.Fatal(err)
	}
	changes := map[string][2]string{
		".H": {"func H", "func h"}, ".S.A": {"A int", "a int"}, ".S.Pointer": {"Pointer(int)", "Pointer()"}, ".S ==": {"A int", "A int; B []int"},
	}
	for listed := range changes {
		file := uses([]*types.Package{old}, []string{old.Path() + listed})
		for name, change := range changes {
			changed, err := compile(strings.Replace(released, change[0], change[1], 1), nil)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := compile(file, changed); (err == nil) != (name == listed) {
				t.Errorf("%s is withdrawn, and %s changes: got %v", listed, name, err)
			}
		}
	}
}
