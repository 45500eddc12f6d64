package main

import (
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestNoNewLeaks refuses a public name that shows a type of an internal package, because a release would fix that type's shape for
// good. testdata/leaks.txt has the released ones, and -update does not extend it.
func TestNoNewLeaks(t *testing.T) {
	text, err := os.ReadFile("testdata/leaks.txt")
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(text)), "\n")
	found := leaks(publicPackages(t)...)
	for _, leak := range without(found, released) {
		name, shown, _ := strings.Cut(leak, " ")
		t.Errorf("%s shows the internal type %s. Move the name below internal/, or give it a public type.", name, shown)
	}
	for _, leak := range without(released, found) {
		t.Errorf("testdata/leaks.txt has the line %q, which no longer applies. Correct it if the type has moved, or else delete it.", leak)
	}
}

func leaks(packages ...*types.Package) []string {
	return slices.Sorted(maps.Keys(newSource(packages, nil).leaks))
}

// leaky is an internal package, and a public one that shows its types.
const leaky = `package lib_internal
type Sum struct{ Rows int; Next *Sum; Kinds map[string]Kind }
func (*Sum) Add(int) {}
type Kind uint8
type Source interface{ Read() []byte }
type Fronted struct{ A int }
type Unused struct{ B int }
---
package lib
import in "lib/internal"
func Sums(limit int, from ...in.Source) ([]in.Sum, error) { return nil, nil }
type Options struct{ Done <-chan in.Kind }
type Front = in.Fronted
func New() in.Fronted { return Front{} }
`

func compileLeaky(t *testing.T, text string) (p *types.Package) {
	t.Helper()
	for file := range strings.SplitSeq(text, "---") {
		next, err := compile(file, p)
		if err != nil {
			t.Fatal(err)
		}
		p = next
	}
	return p
}

func TestLeaksAreFound(t *testing.T) {
	got := leaks(compileLeaky(t, leaky))
	want := []string{
		"lib.Front lib_internal.Fronted", "lib.Options.Done lib_internal.Kind",
		"lib.Sums lib_internal.Kind", "lib.Sums lib_internal.Source", "lib.Sums lib_internal.Sum",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestInternalTypesKeepTheirShape(t *testing.T) {
	file := uses([]*types.Package{compileLeaky(t, leaky)}, nil)
	if strings.Contains(file, "internal") {
		t.Fatalf("another module cannot import an internal package:\n%s", file)
	}
	for _, tt := range []struct {
		from, to string
		breaks   bool
	}{
		{"Source", "Renamed", false},
		{"Rows int", "Rows, Bytes int", false},
		{"B int", "", false},
		{"Rows int", "Rows int64", true},
		{"Add(int)", "Add()", true},
		{"map[string]", "map[int]", true},
		{"uint8", "string", true},
		{"Read() []byte", "Read() []byte; Close()", true},
		{"limit int", "limit uint", true},
		{"...in.", "[]in.", true},
		{"[]in.Sum", "*in.Sum", true},
		{"<-chan", "chan<-", true},
		{"A int", "", true},
	} {
		_, err := compile(file, compileLeaky(t, strings.ReplaceAll(leaky, tt.from, tt.to)))
		if (err != nil) != tt.breaks {
			t.Errorf("%q to %q: got %v, want a break: %t", tt.from, tt.to, err, tt.breaks)
		}
	}
}
