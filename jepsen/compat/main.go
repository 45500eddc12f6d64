// Command compat prints a Go file that uses every exported name of some packages, each with its exact type.
//
//	compat -release COMMIT PACKAGE …
//
// `make compat` runs the command in the sources of each release. A separate module then compiles the file against the current sources.
// The file covers constants, variables, functions, types, fields, methods, comparisons and implementations of interfaces.
// The values of constants and struct literals without field names are not covered.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

func main() {
	release := flag.String("release", "", "the first seven digits of the sources' commit")
	flag.Parse()
	packages, err := load(flag.Args())
	if err == nil {
		_, err = fmt.Print(uses(packages, notComparable[*release]))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(1)
	}
}

// load compiles the importable packages that match the patterns and reads their types.
func load(patterns []string) ([]*types.Package, error) {
	const format = `{{if ne .Name "main"}}{{.ImportPath}} {{.Export}}{{end}}`
	list := exec.Command("go", append([]string{"list", "-export", "-f", format}, patterns...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var packages []*types.Package
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		if slices.Contains(strings.Split(path, "/"), "internal") {
			continue
		}
		open := func(string) (io.ReadCloser, error) { return os.Open(file) }
		p, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	if len(packages) == 0 {
		return nil, errors.New("no importable package matches")
	}
	return packages, nil
}

var (
	notInName  = regexp.MustCompile(`\W`)
	unexported = regexp.MustCompile(`\w\.[a-z]`) // in a printed type
)

// notComparable lists the known breaks by release: structs that have gained a slice, map or function field since. Callers cannot use ==
// on them. The list is closed.
var notComparable = map[string][]string{"a4829d8": {
	"zero_agent.Config", "zero_fsm.SetReplica",
	"zero_transport_api.GroupMember", "zero_transport_api.NodeStatusAnswer", "zero_transport_api.Probe", "zero_transport_api.SemiSync",
}}

// source is the file that is being written.
type source struct {
	body    strings.Builder
	imports map[string]string // paths by local name
	fronts  map[string]string // the public package that has aliases of an internal one's types, by path
	exempt  []string          // structs that need not stay comparable
}

// uses returns the file for the packages. The exempt structs need not stay comparable.
func uses(packages []*types.Package, exempt []string) string {
	s := &source{imports: map[string]string{}, fronts: frontsOf(packages), exempt: exempt}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				s.object(p.Scope().Lookup(name))
			}
		}
	}
	head, body := "package uses\n", s.body.String()
	for _, name := range slices.Sorted(maps.Keys(s.imports)) {
		if regexp.MustCompile(`\b` + name + `\.`).MatchString(body) {
			head += fmt.Sprintf("import %s %q\n", name, s.imports[name])
		}
	}
	return head + body
}

// frontsOf finds the internal packages whose types a public package exports under their own names.
func frontsOf(packages []*types.Package) map[string]string {
	fronts := map[string]string{}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o, ok := p.Scope().Lookup(name).(*types.TypeName); ok && o.Exported() {
				if t, ok := types.Unalias(o.Type()).(*types.Named); ok && t.Obj().Name() == name && strings.Contains(t.Obj().Pkg().Path(), "/internal/") {
					fronts[t.Obj().Pkg().Path()] = p.Path()
				}
			}
		}
	}
	return fronts
}

func (s *source) line(format string, args ...any) { fmt.Fprintf(&s.body, format+"\n", args...) }

func (s *source) qualify(p *types.Package) string {
	path := cmp.Or(s.fronts[p.Path()], p.Path())
	name := notInName.ReplaceAllString(strings.TrimPrefix(path, "github.com/zerokeeper/"), "_")
	s.imports[name] = path
	return name
}

// assign requires a value to have a type. If no other package can name the type, the value only has to exist.
func (s *source) assign(keyword string, t types.Type, value string) {
	text := strings.ReplaceAll(types.TypeString(t, s.qualify), "#rv", "rv") // the compiler names some results #rv1, #rv2
	if unexported.MatchString(text) || strings.HasPrefix(text, "untyped ") {
		text = ""
	}
	s.line("\t%s _ %s = %s", keyword, text, value)
}

// object writes one function that uses a package-level name.
func (s *source) object(o types.Object) {
	name, params := s.qualify(o.Pkg())+"."+o.Name(), ""
	if generic, ok := o.Type().(interface{ TypeParams() *types.TypeParamList }); ok && generic.TypeParams().Len() > 0 {
		args := ""
		for p := range generic.TypeParams().TypeParams() {
			args += p.Obj().Name() + ","
			params += p.Obj().Name() + " " + types.TypeString(p.Constraint(), s.qualify) + ","
		}
		name, params = name+"["+args+"]", "["+params+"]"
	}
	s.line("func _%s() {", params)
	switch o := o.(type) {
	case *types.Const:
		s.assign("const", o.Type(), name)
	case *types.Var:
		s.assign("var", types.NewPointer(o.Type()), "&"+name)
	case *types.Func:
		f := o.Signature()
		s.assign("var", types.NewSignatureType(nil, nil, nil, f.Params(), f.Results(), f.Variadic()), name)
	case *types.TypeName:
		s.members(o.Type(), name)
	}
	s.line("}")
}

// members uses a type's structure and methods.
func (s *source) members(t types.Type, name string) {
	pointer := "new(" + name + ")"
	s.line("\t_ = %s", pointer)
	if target := types.Unalias(t); target != t {
		s.assign("var", types.NewPointer(target), pointer)
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		for f := range u.Fields() {
			if f.Exported() {
				s.assign("var", types.NewPointer(f.Type()), "&"+pointer+"."+f.Name())
				s.line("\t_ = %s{%s: %s.%[2]s}", name, f.Name(), pointer)
			}
		}
	case *types.Interface: // a new method breaks other modules' implementations
		methods := slices.Collect(u.Methods())
		if !slices.ContainsFunc(methods, func(m *types.Func) bool { return !m.Exported() }) {
			s.line("\tvar _ %s = %s(nil)", name, types.TypeString(types.NewInterfaceType(methods, nil), s.qualify))
		}
	default:
		if text := types.TypeString(u, s.qualify); !unexported.MatchString(text) {
			s.line("\t_ = (*%s)(%s)", text, pointer)
		}
	}
	if types.Comparable(t) && !opaque(t) && !slices.Contains(s.exempt, name) {
		s.line("\tvar _ map[%s]bool", name)
	}
	s.methods(t, name)
	s.methods(types.NewPointer(t), "*"+name)
}

// opaque reports whether a type is a struct with unexported fields and pointer methods. Callers compare only pointers to such a type.
func opaque(t types.Type) bool {
	u, ok := t.Underlying().(*types.Struct)
	return ok && types.NewMethodSet(t).Len() == 0 && types.NewMethodSet(types.NewPointer(t)).Len() > 0 &&
		slices.ContainsFunc(slices.Collect(u.Fields()), func(f *types.Var) bool { return !f.Exported() })
}

func (s *source) methods(t types.Type, name string) {
	for m := range types.NewMethodSet(t).Methods() {
		if m.Obj().Exported() { // a conversion is not addressable, so a value method must stay a value method
			s.assign("var", m.Type(), fmt.Sprintf("(%s)(*new(%[1]s)).%s", name, m.Obj().Name()))
		}
	}
}
