package convert

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// TestEveryErrorHasACode holds the table total over the sentinels of package
// mysql, by its source.
func TestEveryErrorHasACode(t *testing.T) {
	known := map[string]bool{}
	for _, e := range databaseErrors {
		known[e.err.Error()] = true
	}
	files, err := filepath.Glob("../database/core/*.go")
	if err != nil {
		t.Fatal(err)
	}
	public, err := os.ReadFile("../../mysql/errors.go")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		tree, err := parser.ParseFile(token.NewFileSet(), file, source, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(tree, func(n ast.Node) bool {
			v, isSpec := n.(*ast.ValueSpec)
			if !isSpec || len(v.Values) != 1 || !strings.HasPrefix(v.Names[0].Name, "Err") || !strings.Contains(string(public), "core."+v.Names[0].Name) {
				return true
			}
			if call, isCall := v.Values[0].(*ast.CallExpr); isCall && len(call.Args) == 1 {
				if text, isText := call.Args[0].(*ast.BasicLit); isText {
					found++
					if !known[strings.Trim(text.Value, "`\"")] {
						t.Errorf("mysql.%s has no code", v.Names[0].Name)
					}
				}
			}
			return true
		})
	}
	if found < 20 {
		t.Errorf("only %d sentinels were found: where are they?", found)
	}
}

func TestError(t *testing.T) {
	for _, test := range []struct {
		err  error
		code api.Code
	}{
		{nil, api.OK},
		{errors.New("anything"), api.MySQLQuery},
		{fmt.Errorf("x: %w", mysql.ErrPositionTimeout), api.PositionTimeout},
		{&mysql.ErrantError{}, api.BinlogInconsistent},
		{fmt.Errorf("x: %w: %w", mysql.ErrUnknown, context.DeadlineExceeded), api.OutcomeUnknown},
		{fmt.Errorf("x: %w: %w", mysql.ErrFenceTimeout, context.DeadlineExceeded), api.FenceTimeout},
		{fmt.Errorf("x: %w", context.DeadlineExceeded), api.Deadline},
		{fmt.Errorf("%w: %w", rolelock.ErrGaveWay, mysql.ErrUnknown), api.Busy},
		{&mysql.ReplicationError{Thread: "io", Errno: 2003}, api.NotReady},
		{api.Errorf(api.BadRequest, "x"), api.BadRequest},
	} {
		err := Error(test.err)
		if code, _ := api.CodeOf(err); code != test.code {
			t.Errorf("%v: code %d, want %d", test.err, code, test.code)
		}
		if test.err != nil && !strings.Contains(err.Error(), test.err.Error()) {
			t.Errorf("%v became %v", test.err, err)
		}
	}
}
