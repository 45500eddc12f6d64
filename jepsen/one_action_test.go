package jepsen

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// oneActionALine refuses an if or a switch that begins with an action whose result its conditions do not read, because a
// reader takes that line for a question. `make lint` runs it.
func oneActionALine(t *tree) (problems []string) {
	for _, f := range t.source {
		if ast.IsGenerated(f.ast) {
			continue
		}
		for node := range ast.Preorder(f.ast) {
			if first, conditions := headOf(node); first != nil && !feeds(first, conditions) {
				problems = append(problems, t.at(node.Pos(), "the condition does not read what the statement before it does: put that statement on its own line"))
			}
		}
	}
	return problems
}

func headOf(node ast.Node) (first ast.Stmt, conditions []ast.Expr) {
	switch node := node.(type) {
	case *ast.IfStmt:
		return node.Init, []ast.Expr{node.Cond}
	case *ast.SwitchStmt:
		if node.Tag != nil {
			conditions = append(conditions, node.Tag)
		}
		for _, clause := range node.Body.List {
			conditions = append(conditions, clause.(*ast.CaseClause).List...)
		}
		return node.Init, conditions
	}
	return nil, nil
}

// feeds reports whether a statement declares variables, or sets one that a condition reads.
func feeds(statement ast.Stmt, conditions []ast.Expr) bool {
	var set []ast.Expr
	switch statement := statement.(type) {
	case *ast.AssignStmt:
		if statement.Tok == token.DEFINE {
			return true
		}
		set = statement.Lhs
	case *ast.IncDecStmt:
		set = []ast.Expr{statement.X}
	}
	name := func(e ast.Expr) string { return strings.TrimPrefix(types.ExprString(e), "*") }
	for _, condition := range conditions {
		for node := range ast.Preorder(condition) {
			if read, ok := node.(ast.Expr); ok && slices.ContainsFunc(set, func(e ast.Expr) bool { return name(e) == name(read) }) {
				return true
			}
		}
	}
	return false
}

func TestOneActionALine(t *testing.T) { obey(t, oneActionALine) }

func TestOneActionALineCanFail(t *testing.T) {
	body := func(text string) map[string]string {
		return map[string]string{"a/a_test.go": "package a\nfunc f() {\n" + text + " {}\n}\n"}
	}
	canFail(t, oneActionALine, []badCase{
		{name: "a declaration", files: body("if err := g(); err != nil")},
		{name: "a result that is read", files: body("if s.n, err = g(); s.n > 0")},
		{name: "a call", files: body("if put(buf); err == nil"), want: "a/a_test.go:3"},
		{name: "an assignment", files: body("if a {} else if s.busy = false; s.open"), want: "own line"},
		{name: "a counter", files: body("if n++; done"), want: "own line"},
		{name: "a switch", files: body("switch unlock(); state"), want: "own line"},
	})
}
