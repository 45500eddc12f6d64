// Command compat prints a Go file that uses every exported name of some packages, each with its exact type.
//
//	compat PACKAGE …
//
// `make compat` runs the command in the sources of the last release. A separate module then compiles the file against the current sources.
// The file covers constants, variables, functions, types, fields, methods, comparisons and implementations of interfaces.
// A type that another module cannot name is covered by what that module can do with its values.
// The values of constants and struct literals without field names are not covered.
package main

import (
	"errors"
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
	packages, err := load(os.Args[1:])
	if err == nil {
		_, err = fmt.Print(uses(packages, withdrawn))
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
		if internal(path) {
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

func internal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

var (
	notInName = regexp.MustCompile(`\W`)
	qualified = regexp.MustCompile(`\w+\.\w+`) // in a printed type
)

// withdrawn lists the names of the last release that are gone or have changed, spelled as in testdata/names.txt. "NAME ==" is a struct
// that has gained a slice, map or function field. Only a name that the manual does not show may be here. Naming a release empties the list.
var withdrawn = []string{}

// source is the file that is being written.
type source struct {
	body    strings.Builder
	imports map[string]string // paths by local name
	aliases map[string]string // the public names of internal types
	exempt  []string          // see withdrawn

	splitters []string        // generic functions; see split
	variables int             // declared so far
	opened    map[string]bool // "NAME TYPE": the hidden types whose members are used through a public name
	leaks     map[string]bool // likewise, the internal types that public names show or alias
}

// newSource uses every exported name of the packages. The exempt ones are left out; see withdrawn.
func newSource(packages []*types.Package, exempt []string) *source {
	s := &source{imports: map[string]string{}, aliases: map[string]string{}, exempt: exempt, opened: map[string]bool{}, leaks: map[string]bool{}}
	var exported []types.Object
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				exported = append(exported, p.Scope().Lookup(name))
			}
		}
	}
	for _, o := range exported {
		_, isType := o.(*types.TypeName)
		if t, ok := types.Unalias(o.Type()).(*types.Named); ok && isType && isInternal(t) && t.TypeArgs().Len() == 0 {
			s.aliases[s.nameOf(t.Obj())] = s.nameOf(o)
			s.leaks[s.nameOf(o)+" "+s.nameOf(t.Obj())] = true
		}
	}
	for _, o := range exported {
		if s.promises(s.nameOf(o)) {
			s.object(o)
		}
	}
	return s
}

// uses returns the file for the packages.
func uses(packages []*types.Package, exempt []string) string {
	s := newSource(packages, exempt)
	head, body := "package uses\n", s.body.String()
	for _, name := range slices.Sorted(maps.Keys(s.imports)) {
		if regexp.MustCompile(`\b` + name + `\.`).MatchString(body) {
			head += fmt.Sprintf("import %s %q\n", name, s.imports[name])
		}
	}
	return head + strings.Join(s.splitters, "") + body
}

// promises reports whether a name, as the file spells it, must go on compiling.
func (s *source) promises(name string) bool {
	pkg, rest, _ := strings.Cut(name, ".")
	listed := strings.TrimPrefix(s.imports[pkg], "github.com/zerokeeper/zero/") + "." + rest
	return !slices.Contains(s.exempt, listed)
}

func (s *source) line(format string, args ...any) { fmt.Fprintf(&s.body, format+"\n", args...) }

func (s *source) qualify(p *types.Package) string {
	name := notInName.ReplaceAllString(strings.TrimPrefix(p.Path(), "github.com/zerokeeper/"), "_")
	s.imports[name] = p.Path()
	return name
}

func (s *source) nameOf(o types.Object) string { return s.qualify(o.Pkg()) + "." + o.Name() }

// spell writes a type as another module would. ok is false if that module cannot name a part of it.
func (s *source) spell(t types.Type) (text string, ok bool) {
	ok = true
	text = strings.ReplaceAll(types.TypeString(t, s.qualify), "#rv", "rv") // the compiler names some results #rv1, #rv2
	text = qualified.ReplaceAllStringFunc(text, func(full string) string {
		if alias := s.aliases[full]; alias != "" {
			return alias
		}
		pkg, name, _ := strings.Cut(full, ".")
		if internal(s.imports[pkg]) || !token.IsExported(name) {
			ok = false
		}
		return full
	})
	return text, ok
}

// assign requires a value to have a type. owner is the public name that gives the value.
func (s *source) assign(owner string, t types.Type, value string) {
	if text, ok := s.spell(t); ok {
		s.line("\tvar _ %s = %s", text, value)
		return
	}
	s.hidden(owner, t, s.declare(value))
}

// object writes one function that uses a package-level name.
func (s *source) object(o types.Object) {
	name, params := s.nameOf(o), ""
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
		s.line("\tconst _ = %s", name)
		if basic, ok := o.Type().(*types.Basic); !ok || basic.Info()&types.IsUntyped == 0 {
			s.assign(name, o.Type(), name)
		}
	case *types.Var:
		s.assign(name, types.NewPointer(o.Type()), "&"+name)
	case *types.Func:
		f := o.Signature()
		s.assign(name, types.NewSignatureType(nil, nil, nil, f.Params(), f.Results(), f.Variadic()), name)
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
		s.assign(name, types.NewPointer(target), pointer)
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		for f := range u.Fields() {
			if f.Exported() && s.promises(name+"."+f.Name()) {
				s.assign(name+"."+f.Name(), types.NewPointer(f.Type()), "&"+pointer+"."+f.Name())
				s.line("\t_ = %s{%s: %s.%[2]s}", name, f.Name(), pointer)
			}
		}
	case *types.Interface:
		s.implement(u, "*"+pointer)
	default:
		s.underlying(name, u, s.declare("*"+pointer))
	}
	if types.Comparable(t) && !opaque(t) && s.promises(name+" ==") {
		s.line("\tvar _ map[%s]bool", name)
	}
	s.methods(t, name)
	s.methods(types.NewPointer(t), "*"+name)
}

// implement assigns another module's implementation to a variable of an interface type. A new method breaks that.
func (s *source) implement(t *types.Interface, variable string) {
	methods := slices.Collect(t.Methods())
	text, ok := s.spell(types.NewInterfaceType(methods, nil))
	if ok && !slices.ContainsFunc(methods, func(m *types.Func) bool { return !m.Exported() }) {
		s.line("\t%s = %s(nil)", variable, text)
	}
}

// underlying requires the type of a variable to be defined as u.
func (s *source) underlying(owner string, u types.Type, variable string) {
	if text, ok := s.spell(u); ok {
		s.line("\t_ = (*%s)(&%s)", text, variable)
		return
	}
	s.hidden(owner, u, variable)
}

// opaque reports whether a type is a struct with unexported fields and pointer methods. Callers compare only pointers to such a type.
func opaque(t types.Type) bool {
	u, ok := t.Underlying().(*types.Struct)
	return ok && types.NewMethodSet(t).Len() == 0 && types.NewMethodSet(types.NewPointer(t)).Len() > 0 &&
		slices.ContainsFunc(slices.Collect(u.Fields()), func(f *types.Var) bool { return !f.Exported() })
}

func (s *source) methods(t types.Type, name string) {
	for m := range types.NewMethodSet(t).Methods() {
		member := strings.TrimPrefix(name, "*") + "." + m.Obj().Name()
		if m.Obj().Exported() && s.promises(member) { // a conversion is not addressable, so a value method must stay a value method
			s.assign(member, m.Type(), fmt.Sprintf("(%s)(*new(%[1]s)).%s", name, m.Obj().Name()))
		}
	}
}
