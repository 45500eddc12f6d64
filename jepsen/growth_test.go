package jepsen

import (
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// manyMethods is the number of methods above which a type must be in largeTypes.
const manyMethods = 80

// typeSize counts a type's methods and fields, without those in tests.
type typeSize struct{ methods, fields int }

// largeTypes may shrink, but not grow. Give new behaviour to a part that owns its state, as cluster/keeper does.
var largeTypes = map[string]typeSize{
	"agent.Agent":        {methods: 97, fields: 37},
	"agent/mysql.Server": {methods: 100, fields: 3},
	"cli/ctl.app":        {methods: 308, fields: 16},
	"cluster.Node":       {methods: 157, fields: 42},
	"cluster/keeper/internal/switching.driver": {methods: 125, fields: 16},
	"fsm.State":                   {methods: 87, fields: 5},
	"fsm.txn":                     {methods: 99, fields: 12},
	"jepsen/chaos.Run":            {methods: 99, fields: 27},
	"proxy.Proxy":                 {methods: 103, fields: 28},
	"proxy/mysql.marking":         {methods: 13, fields: 1},
	"proxy/mysql.replayer":        {methods: 12, fields: 1},
	"proxy/mysql.replayHost":      {methods: 9, fields: 1},
	"proxy/mysql.session":         {methods: 104, fields: 20},
	"proxy/mysql.snapshotSession": {methods: 14, fields: 6},
}

// typeSizes measures each type of the tree, under the name "directory.Type".
func typeSizes(t *tree) map[string]typeSize {
	methods, fields := map[string]int{}, map[string]int{}
	for _, f := range t.source {
		if f.test {
			continue
		}
		ast.Inspect(f.ast, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.FuncDecl:
				if node.Recv != nil {
					name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(node.Recv.List[0].Type), "*"), "[")
					methods[f.dir+"."+name]++
				}
				return false
			case *ast.TypeSpec:
				if body, ok := node.Type.(*ast.StructType); ok {
					fields[f.dir+"."+node.Name.Name] = body.Fields.NumFields()
				}
			}
			return true
		})
	}
	sizes := map[string]typeSize{}
	for name, n := range methods {
		sizes[name] = typeSize{n, fields[name]}
	}
	return sizes
}

// checkGrowth also reports a type that has shrunk, because it could otherwise grow back unnoticed.
func checkGrowth(listed map[string]typeSize) check {
	return func(t *tree) (problems []string) {
		sizes := typeSizes(t)
		for _, name := range slices.Sorted(maps.Keys(sizes)) {
			if _, ok := listed[name]; !ok && sizes[name].methods > manyMethods {
				problems = append(problems, fmt.Sprintf("%s has more than %d methods, %+v: divide it", name, manyMethods, sizes[name]))
			}
		}
		for _, name := range slices.Sorted(maps.Keys(listed)) {
			if was, is := listed[name], sizes[name]; is.methods > was.methods || is.fields > was.fields {
				problems = append(problems, fmt.Sprintf("%s has grown from %+v to %+v: move a part into a type of its own", name, was, is))
			} else if is != was {
				problems = append(problems, fmt.Sprintf("%s has shrunk to %+v: write that into largeTypes", name, is))
			}
		}
		return problems
	}
}

func TestLargeTypesDoNotGrow(t *testing.T) { obey(t, checkGrowth(largeTypes)) }

func TestGrowthCanFail(t *testing.T) {
	const listed = "package a\ntype T struct{ x, y int }\nfunc (*T) a() {}\n"
	file := func(text string) map[string]string { return map[string]string{"a/a.go": text} }
	canFail(t, checkGrowth(map[string]typeSize{"a.T": {1, 2}}), []badCase{
		{name: "unchanged", files: file(listed)},
		{name: "a method more", files: file(listed + "func (T) b() {}\n"), want: "a.T has grown"},
		{name: "a field more", files: file(strings.Replace(listed, "x,", "w, x,", 1)), want: "a.T has grown"},
		{name: "a field less", files: file(strings.Replace(listed, "x,", "", 1)), want: "a.T has shrunk"},
		{name: "a new large type", files: file(listed + strings.Repeat("func (*U[V]) m() {}\n", manyMethods+1)), want: "a.U has more than"},
	})
}
