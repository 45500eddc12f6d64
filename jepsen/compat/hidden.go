package main

import (
	"fmt"
	"go/types"
	"strings"
)

func isInternal(t *types.Named) bool { return t.Obj().Pkg() != nil && internal(t.Obj().Pkg().Path()) }

func (s *source) newVariable() string {
	s.variables++
	return fmt.Sprint("v", s.variables)
}

// declare puts a value into a new variable.
func (s *source) declare(value string) string {
	variable := s.newVariable()
	s.line("\t%s := %s; _ = %[1]s", variable, value)
	return variable
}

// exact requires a variable to have exactly the type t.
func (s *source) exact(owner string, t types.Type, variable string) {
	if text, ok := s.spell(t); ok {
		s.line("\tvar _ *%s = &%s", text, variable)
		return
	}
	s.line("\t_ = %s", variable)
	s.hidden(owner, t, variable)
}

// hidden uses a variable whose type another module cannot name, because a part of it is internal or unexported. That module can
// still call the value, index it, and use its fields and methods. So the type may move or get another name, but must keep its shape.
func (s *source) hidden(owner string, t types.Type, variable string) {
	switch t := t.(type) {
	case *types.Alias:
		s.exact(owner, t.Rhs(), variable)
	case *types.Named:
		s.hiddenNamed(owner, t, variable)
	case *types.Pointer:
		s.exact(owner, t.Elem(), s.declare("*"+variable))
	case *types.Slice:
		s.exact(owner, t.Elem(), s.declare("append("+variable+")[0]"))
	case *types.Array:
		s.exact(owner, t.Elem(), s.declare(variable+"[:][0]"))
	case *types.Map:
		s.split(owner, variable, "map[T0]T1", t.Key(), t.Elem())
	case *types.Chan:
		arrows := map[types.ChanDir]string{types.SendRecv: "chan", types.SendOnly: "chan<-", types.RecvOnly: "<-chan"}
		s.split(owner, variable, arrows[t.Dir()]+" T0", t.Elem())
	case *types.Signature:
		s.signature(owner, t, variable)
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() {
				s.exact(owner, f.Type(), variable+"."+f.Name())
			}
		}
	case *types.Interface:
		s.implement(t, variable)
		s.hiddenMethods(owner, t, variable)
	}
}

func (s *source) hiddenNamed(owner string, t *types.Named, variable string) {
	key := owner + " " + types.TypeString(t, s.qualify)
	if s.opened[key] { // also ends the recursion of a type that refers to itself
		return
	}
	s.opened[key] = true
	if isInternal(t) {
		s.leaks[key] = true
	}
	switch u := t.Underlying().(type) {
	case *types.Struct, *types.Interface:
		s.hidden(owner, u, variable)
	default:
		s.underlying(owner, u, variable)
	}
	s.hiddenMethods(owner, types.NewPointer(t), variable)
}

func (s *source) hiddenMethods(owner string, t types.Type, variable string) {
	for m := range types.NewMethodSet(t).Methods() {
		if m.Obj().Exported() {
			s.assign(owner, m.Type(), variable+"."+m.Obj().Name())
		}
	}
}

// signature checks each parameter and result of a function.
func (s *source) signature(owner string, f *types.Signature, variable string) {
	var parts []types.Type
	list := func(tuple *types.Tuple, variadic bool) (text string) {
		for i := range tuple.Len() {
			t := tuple.At(i).Type()
			if variadic && i == tuple.Len()-1 {
				text += "..."
				t = t.(*types.Slice).Elem()
			}
			text += fmt.Sprintf("T%d,", len(parts))
			parts = append(parts, t)
		}
		return text
	}
	params := list(f.Params(), f.Variadic())
	results := list(f.Results(), false)
	s.split(owner, variable, "func("+params+") ("+results+")", parts...)
}

// split checks the parts of a type that has the given shape, such as map[T0]T1. A generic function infers T0, T1 and so on,
// and returns a value of each.
func (s *source) split(owner, variable, shape string, parts ...types.Type) {
	var params, results, variables []string
	for i := range parts {
		params = append(params, fmt.Sprintf("T%d any", i))
		results = append(results, fmt.Sprintf("_ T%d", i))
		variables = append(variables, s.newVariable())
	}
	if strings.HasPrefix(shape, "map[") {
		params[0] = "T0 comparable"
	}
	name := fmt.Sprint("split", len(s.splitters))
	s.splitters = append(s.splitters, fmt.Sprintf("func %s[%s](%s) (%s) { return }\n", name, strings.Join(params, ","), shape, strings.Join(results, ",")))
	s.line("\t%s := %s(%s)", strings.Join(variables, ","), name, variable)
	for i, t := range parts {
		s.exact(owner, t, variables[i])
	}
}
