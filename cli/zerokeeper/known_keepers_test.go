package main

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestResetKeepsTheKeepersAddresses(t *testing.T) {
	data := t.TempDir()
	asks := func(when, join string, expect int, want string) {
		t.Helper()
		o := &options{data: data, join: []string{join}, expect: expect}
		if got := strings.Join(o.withFormerKeepers(hclog.NewNullLogger()), " "); got != want {
			t.Errorf("%s, the keeper asks %q, want %q", when, got, want)
		}
	}
	for range 2 {
		if err := (knownKeepers{Join: []string{"a:1"}, Members: []string{"a:1", "b:1", "c:1"}}).write(data); err != nil {
			t.Fatal(err)
		}
		asks("as a member", "a:1", 0, "a:1")
		for range 2 {
			if text, err := run(t, data, (*options).resetCommand); err != nil {
				t.Fatal(text, err)
			}
			asks("after a reset", "a:1", 0, "a:1 b:1 c:1")
		}
		asks("with another join", "x:1", 0, "x:1")
		asks("as a founder", "a:1", 1, "a:1")
	}
}
