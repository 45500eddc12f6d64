package main

import (
	"flag"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the list of exported names")

const namesFile = "testdata/names.txt"

// publicPackages loads what another module can import from this tree.
func publicPackages(t *testing.T) []*types.Package {
	var patterns []string
	for _, layer := range []string{"agent", "cli", "cluster", "fsm", "proxy", "transport"} {
		patterns = append(patterns, "../../"+layer+"/...")
		// go test keeps a cached result until a directory that the test has read changes.
		if err := filepath.WalkDir("../../"+layer, func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			t.Fatal(err)
		}
	}
	packages, err := load(patterns)
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

// TestExportedNames makes a new public name a decision. Once released, a name stays for good.
func TestExportedNames(t *testing.T) {
	exported := exportedNames(publicPackages(t))
	if *update {
		if err := os.WriteFile(namesFile, []byte(strings.Join(exported, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(namesFile)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.Fields(string(text))
	const accept = "go test ./jepsen/compat -update"
	for _, name := range without(exported, listed) {
		t.Errorf("%s is a new public name. Move it below internal/, or accept it with `%s`.", name, accept)
	}
	for _, name := range without(listed, exported) {
		t.Errorf("%s is gone. Keep a name that the manual shows in compat.go. Drop any other with `%s`.", name, accept)
	}
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(some, name) })
}

// exportedNames lists, in order, what another module can name: PACKAGE.Name and PACKAGE.Type.Member.
func exportedNames(packages []*types.Package) []string {
	var names []string
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if !token.IsExported(name) {
				continue
			}
			full := strings.TrimPrefix(p.Path(), "github.com/zerokeeper/zero/") + "." + name
			names = append(names, full)
			if o, ok := p.Scope().Lookup(name).(*types.TypeName); ok {
				for _, member := range slices.Concat(fieldNames(o.Type(), nil), methodNames(o.Type())) {
					if token.IsExported(member) {
						names = append(names, full+"."+member)
					}
				}
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// fieldNames includes the promoted fields. outer holds the structs that embed t.
func fieldNames(t types.Type, outer []*types.Struct) []string {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || slices.Contains(outer, s) {
		return nil
	}
	var names []string
	for f := range s.Fields() {
		names = append(names, f.Name())
		if f.Embedded() {
			names = append(names, fieldNames(f.Type(), append(outer, s))...)
		}
	}
	return names
}

// methodNames includes the promoted methods and those of the pointer.
func methodNames(t types.Type) []string {
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	var names []string
	for m := range types.NewMethodSet(t).Methods() {
		names = append(names, m.Obj().Name())
	}
	return names
}

func TestEveryKindOfNameIsListed(t *testing.T) {
	p, err := compile(released+`
type inner struct{ *inner; Promoted, secret int }
func (*inner) Lifted() {}
type Outer struct{ inner }
type Moved = inner
`, nil)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.ReplaceAll(strings.Join(exportedNames([]*types.Package{p}), " "), "lib.", "")
	const want = "Alias Box Box.Item Box.Put C F G H I I.M Moved Moved.Lifted Moved.Promoted N Outer Outer.Lifted Outer.Promoted " +
		"S S.A S.Pointer S.Value V"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
