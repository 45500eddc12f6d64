package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func drawn(t *testing.T, seed uint64, count int, named string) []trouble {
	t.Helper()
	list, err := sequence(seed, count, named)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func TestSeedDecidesTheSequence(t *testing.T) {
	list := drawn(t, 7, 50, "")
	if len(list) != 51 || list[50].kind != quiet {
		t.Fatalf("want 50 troubles and quiet: %v", list)
	}
	if shorter := drawn(t, 7, 20, ""); !slices.Equal(shorter[:20], list[:20]) {
		t.Errorf("%v is not the beginning of %v", shorter, list)
	}
	if slices.Equal(drawn(t, 8, 50, ""), list) {
		t.Error("two seeds draw the same")
	}
}

func TestEveryKindAndLengthIsDrawn(t *testing.T) {
	list := drawn(t, 1, 500, "")
	for _, k := range catalogue {
		if !slices.ContainsFunc(list[:len(catalogue)], func(d trouble) bool { return d.kind == k }) {
			t.Errorf("the first round lacks %s", k.name)
		}
	}
	for length := time.Second; length <= 10*time.Second; length += time.Second {
		if !slices.ContainsFunc(list, func(d trouble) bool { return d.gap && d.length == length }) {
			t.Errorf("no gap lasts %v", length)
		}
	}
}

func TestPrintedNamesRepeatTheSequence(t *testing.T) {
	list := append(drawn(t, 1, 200, ""), drawn(t, 1, 0, "nightly,failovers")...)
	var names []string
	for _, d := range list {
		names = append(names, d.String())
	}
	if again := drawn(t, 2, 1, strings.Join(names, ",")); !slices.Equal(again, list) {
		t.Errorf("got %v, want %v", again, list)
	}
}

func TestBadSequences(t *testing.T) {
	for _, named := range []string{"", "gap", "crash,", "crash:2s", "gap-all@primary", "pause@", "gap-all:3", "gap-all:0s", "gap-all:11s", "crash+", "crash+lag+dump"} {
		if list, err := sequence(1, 0, named); err == nil {
			t.Errorf("%q gives %v", named, list)
		}
	}
}

func TestPlainServerStandsForThePrimary(t *testing.T) {
	for _, tt := range []struct{ trouble, leader, want string }{
		{"pause@primary", "b", "[a] [p]"},
		{"pause@leader", "a", "[a] [p]"},
		{"pause@leader", "b", "[b] []"},
		{"pause@replica", "b", "[c] []"},
		{"gap-link@leader", "a", "[b] []"},
		{"gap-link@leader", "c", "[c] []"},
		{"gap-link@application", "a", "[applications] [applications]"},
		{"crashes", "c", "[a] [p]"},
	} {
		fleet := roles{primary: "a", leader: tt.leader, replicas: []string{"b", "c"}}
		if got := fmt.Sprint(aim(drawn(t, 1, 1, tt.trouble)[0], fleet, roles{primary: "p"})); got != tt.want {
			t.Errorf("%s with the leader on %s strikes %s, want %s", tt.trouble, tt.leader, got, tt.want)
		}
	}
}

func TestOptionsDecideTheNumberOfTroubles(t *testing.T) {
	for o, want := range map[options]int{{}: 58, {count: 12}: 13, {only: "nightly"}: 7, {only: "crash", count: 3}: 3, {beside: "446beafc"}: 10} {
		if list, err := o.troubles(); err != nil || len(list) != want {
			t.Errorf("%+v: %d troubles, %v; want %d", o, len(list), err, want)
		}
	}
}
