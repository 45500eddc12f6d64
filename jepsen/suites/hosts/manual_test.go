package hosts

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestParsePage(t *testing.T) {
	p, err := parsePage("x.md", "# Title\n\n## One\n```sh\n# on k1, k2 and k3: one after the other\necho a\n# a comment\n```\n```text\n# not a heading\n```\n## Two\n```sh\n# example\nc\n```\n```sh\n# on ops: after One, Two of install.md\nb\n```\n")
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Blocks) != 2 {
		t.Fatalf("%d blocks", len(p.Blocks))
	}
	one, two := p.Blocks[0], p.Blocks[1]
	if !slices.Equal(one.Hosts, []string{"k1", "k2", "k3"}) || !one.InTurn || one.Script != "echo a\n# a comment\n" || one.Section != "One" || one.Line != 4 {
		t.Errorf("%+v", one)
	}
	if !slices.Equal(two.Hosts, []string{"ops"}) || two.InTurn || !slices.Equal(two.After, []string{"One", "Two"}) || two.Section != "Two" {
		t.Errorf("%+v", two)
	}
	if found, err := p.Section("Two"); err != nil || len(found) != 1 || found[0] != two {
		t.Errorf("%v, %v", found, err)
	}
	if _, err := p.Section("Three"); !errors.Is(err, ErrPage) {
		t.Errorf("a heading that there is not: %v", err)
	}
	if k4 := one.For("k4"); k4 == nil || !slices.Equal(k4.Hosts, []string{"k4"}) || k4.Script != one.Script || one.For("p1") != nil {
		t.Errorf("for k4: %+v, for p1: %+v", k4, one.For("p1"))
	}
	two.Typed = true
	if left := p.Untyped(); len(left) != 1 || left[0] != one {
		t.Errorf("left are %v", left)
	}
}

// TestPagesThatCannotBeFollowed: commands that no host would run are an error, not a gap in the test.
func TestPagesThatCannotBeFollowed(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"no host", "```sh\necho a\n```\n", "x.md:2: "},
		{"an order that there is not", "```sh\n# on k1 and k2: backwards\n```\n", "commands begin with"},
		{"nobody", "```sh\n# on and\n```\n", "names no host"},
		{"no host's name", "```sh\n# on 10\n```\n", "is no host"},
		{"no language", "```\necho a\n```\n", "without a language"},
		{"no end", "```sh\n# on k1\n", "no end"},
	} {
		if _, err := parsePage("x.md", tt.text); !errors.Is(err, ErrPage) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}

func TestWhereInstallStepsRun(t *testing.T) {
	p := page(t, "by-hand/install.md")
	for line, want := range map[string][]string{
		"# on k4: after Package of install.md":               {"k4"},
		"# on ops: after Package of install.md on k4 and p3": {"k4", "p3"},
	} {
		var b Block
		if err := b.begin(line); err != nil {
			t.Fatal(err)
		}
		first, err := p.before(&b)
		var got []string
		for _, one := range first {
			got = append(got, one.Hosts...)
		}
		slices.Sort(got)
		if err != nil || !slices.Equal(slices.Compact(got), want) {
			t.Errorf("%q: the steps run on %v, want %v: %v", line, got, want, err)
		}
	}
}

func TestChapter(t *testing.T) {
	const wanted = "## A keeper's disk\n```sh\n# on k1\n```\n### Below\n"
	if got := chapter("# Title\n"+wanted+"## Next\ntext", "a-keepers-disk"); got != "\n"+wanted+"\n" {
		t.Errorf("the chapter is %q", got)
	}
	if got := chapter("## A\n## B\n## C", "a", "c"); got != "## A\n\n## C" {
		t.Errorf("two chapters are %q", got)
	}
	if _, err := ReadPage("../../../docs/runbook.md#no-such-heading"); !errors.Is(err, ErrPage) {
		t.Errorf("a missing heading gives %v", err)
	}
}
