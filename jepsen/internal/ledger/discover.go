package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/zerokeeper/zero/jepsen/chaos"
)

var (
	longFlag = regexp.MustCompile(`(?m)^\s*(var )?long += flag\.Bool\(`)
	// variation matches what makes tests differ outside the gate.
	variation = regexp.MustCompile(`testing\.Short\(\)|\*long\b|testkit\.(Seed|Rand)\(`)
)

// testPackage is a directory with tests.
type testPackage struct {
	dir             string
	tests           []string
	hasLong, varies bool
}

// findPackages reads the module's test files, whatever their build tags.
func findPackages(tree fs.FS) (map[string]*testPackage, error) {
	found := map[string]*testPackage{}
	err := fs.WalkDir(tree, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != "." && outsideModule(tree, file):
			return fs.SkipDir
		case !strings.HasSuffix(file, "_test.go"):
			return nil
		}
		dir := path.Dir(file)
		if found[dir] == nil {
			found[dir] = &testPackage{dir: dir}
		}
		return found[dir].read(tree, file)
	})
	return found, err
}

func outsideModule(tree fs.FS, dir string) bool {
	name := path.Base(dir)
	_, err := fs.Stat(tree, dir+"/go.mod")
	return err == nil || dir == "bin" || name == "testdata" || name[0] == '.' || name[0] == '_'
}

func (p *testPackage) read(tree fs.FS, file string) error {
	text, err := fs.ReadFile(tree, file)
	if err != nil {
		return err
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	p.hasLong = p.hasLong || longFlag.Match(text)
	p.varies = p.varies || variation.Match(text)
	for _, declaration := range parsed.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if ok && f.Recv == nil && strings.HasPrefix(f.Name.Name, "Test") && f.Name.Name != "TestMain" {
			p.tests = append(p.tests, f.Name.Name)
		}
	}
	return nil
}

func (p *testPackage) isSuite() bool { return path.Dir(p.dir) == "jepsen/suites" }

// command runs the package's tests in their longest form.
func (p *testPackage) command() string {
	command := "make go-test PACKAGES=./" + p.dir
	if p.isSuite() {
		command = "make " + path.Base(p.dir)
	}
	if p.hasLong {
		command += " LONG=1"
	}
	return command
}

// candidate is something that can have a row.
type candidate struct {
	command string
	// needsRow holds whatever the gate has done. The gate plays a suite's test at most in its short form, and with one seed.
	needsRow bool
}

// discover returns the candidates by the names of their rows.
func discover(tree fs.FS, scenarios []*chaos.Scenario) (map[string]candidate, error) {
	packages, err := findPackages(tree)
	if err != nil {
		return nil, fmt.Errorf("find the tests: %w", err)
	}
	all := map[string]candidate{}
	for _, p := range packages {
		all[packageRow+p.dir] = candidate{p.command(), p.varies && !p.isSuite()}
		for _, test := range p.tests {
			all[testRow+p.dir+"."+test] = candidate{p.command() + " TEST=" + test, p.isSuite()}
		}
	}
	for _, s := range scenarios {
		for name, command := range scenarioCommands(s) {
			all[scenarioRow+name] = candidate{command, true}
		}
	}
	return all, nil
}

// matrixParts is the number of rows for each of G8's matrices.
const matrixParts = 6

func scenarioCommands(s *chaos.Scenario) map[string]string {
	const command = "make mysql-server jepsen ONLY="
	if !strings.HasPrefix(s.Family, "G8-") || !strings.HasSuffix(s.Family, "-full") {
		return map[string]string{s.Name: command + s.Name}
	}
	commands := map[string]string{}
	for i := range matrixParts {
		part := fmt.Sprintf("%d/%d", i+1, matrixParts)
		commands[s.Family+" "+part] = command + s.Family + " FULL=1 ARGS='-part " + part + "'"
	}
	return commands
}
