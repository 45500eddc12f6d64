package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

func TestSeedDecidesTheLife(t *testing.T) {
	steps := drawSteps(7, usualLayout(), 300)
	if shorter := drawSteps(7, usualLayout(), 20); !slices.Equal(shorter, steps[:20]) {
		t.Errorf("%v is not the beginning of the longer life", shorter)
	}
	if again, err := parseSteps(8, namesOf(steps)); err != nil || !slices.Equal(again, steps) {
		t.Errorf("the printed steps give %v, %v", again, err)
	}
	for _, k := range slices.Concat(lifeFaults, commands) {
		if !slices.ContainsFunc(steps, func(s step) bool { return s.amid.kind == k }) && !slices.ContainsFunc(steps, func(s step) bool { return s.kind == k }) {
			t.Errorf("300 steps lack %s", k.name)
		}
	}
	for _, s := range steps {
		if s.amid.kind != nil && s.amid.command != nil && s.amid.command.undisturbed {
			t.Errorf("%s has a fault during a command that bears none", s)
		}
	}
	for _, s := range drawSteps(7, layout{"two"}, 300) {
		if s.has(func(t trouble) bool { return t.needsThree }) {
			t.Errorf("%s is drawn for two servers", s)
		}
	}
}

func TestEveryWordOfASiteIsDrawn(t *testing.T) {
	var seen []string
	for seed := range uint64(100) {
		free, err := drawLayout(seed)
		given, errGiven := drawLayout(seed, "mysql", "adopted")
		if err != nil || errGiven != nil || given.flavor() != "mysql" || !given.is("adopted") || given.is("pool") != free.is("pool") {
			t.Fatalf("seed %d gives %v, %v; with words %v, %v", seed, free, err, given, errGiven)
		}
		if again, err := drawLayout(seed+1, free...); err != nil || !slices.Equal(again, free) {
			t.Errorf("the printed site %v gives %v, %v", free, again, err)
		}
		seen = append(seen, free...)
	}
	for _, word := range slices.Concat(layoutWords...) {
		if !slices.Contains(seen, word) {
			t.Errorf("no site has %s", word)
		}
	}
}

func TestPartOfALife(t *testing.T) {
	for o, want := range map[options]string{
		{words: "new", only: "set,reboot@primary,load", part: "2-3"}:    "reboot@primary,load",
		{words: "upgraded", only: "set,load"}:                           "upgrade,set,load",
		{words: "upgraded", only: "upgrade,set,load", part: "3"}:        "upgrade,load",
		{words: "upgraded", only: "set", release: "446beafc"}:           "set",
		{words: "new", only: "crash@primary+lost-host@replica:2s~1.5s"}: "crash@primary+lost-host@replica:2s~1.5s",
	} {
		if _, steps, err := o.plan(); err != nil || namesOf(steps) != want {
			t.Errorf("%+v gives %v, %v; want %s", o, steps, err, want)
		}
	}
	for _, o := range []options{{words: "four"}, {flavor: "postgres"}, {only: "crash+set"}, {only: "crash~1s"}, {only: "crash+set~-1s"}, {part: "0"}, {part: "3-2"}, {part: "99"}} {
		if _, steps, err := o.plan(); err == nil {
			t.Errorf("%+v gives %v", o, steps)
		}
	}
}

func TestStatusAndMessagesAgainstTheClients(t *testing.T) {
	start := time.Now()
	at := func(second int) time.Time { return start.Add(time.Duration(second) * time.Second) }
	var h history // writes pass for 100 s
	for moment := start; moment.Before(at(100)); moment = moment.Add(100 * time.Millisecond) {
		h = append(h, moment)
	}
	healthy, stopped := status{Healthy: true}, status{Findings: []api.Finding{{StopsWrites: true}}}
	for second, want := range map[int][4]bool{90: {false, true, false, true}, 110: {}, 130: {true, false, true, false}} {
		got := [4]bool{
			h.contradiction(healthy, at(second)) != "", h.contradiction(stopped, at(second)) != "",
			h.untrue(message{Title: "orders: well, takes writes again", Time: at(second)}), h.untrue(message{Title: "orders: no writes, server down (db1)", Time: at(second)}),
		}
		if got != want {
			t.Errorf("after %d s, healthy, stopped, well and no writes are false: %v, want %v", second, got, want)
		}
	}
}

func TestKeptGrowing(t *testing.T) {
	for want, list := range map[bool][][]float64{
		true:  {{50, 70, 90, 110, 130, 150}},
		false: {{50, 70, 150}, {50, 51, 52, 53, 54, 55}, {50, 50, 50, 200, 200, 200}, {50, 70, 90, 110, 130, 50}},
	} {
		for _, values := range list {
			if keptGrowing(values, 20) != want {
				t.Errorf("%v: want %t", values, want)
			}
		}
	}
}

func TestCostOfPlannedWork(t *testing.T) {
	page := []message{{Event: "began", Urgent: true}}
	for _, tt := range []struct {
		step string
		cost cost
		sent []message
		want int
	}{
		{"patch", cost{NoWrites: 9}, nil, 0},
		{"patch", cost{Errors: 1, Failovers: 1}, page, 3},
		{"reboot", cost{Errors: 1}, nil, 1},
		{"shutdown", cost{}, page, 0},
		{"replace-host", cost{Errors: 1, Failovers: 1}, page, 0},
		{"crash", cost{NoWrites: 9, Errors: 1, Failovers: 1}, page, 0},
		{"mistyped", cost{Failovers: 1, Clones: 1}, nil, 2},
	} {
		steps, err := parseSteps(1, tt.step)
		if err != nil {
			t.Fatal(err)
		}
		if got := excess(steps[0], tt.cost, tt.sent); len(got) != tt.want {
			t.Errorf("%s with %+v: %q, want %d reasons", tt.step, tt.cost, got, tt.want)
		}
	}
}

func TestErrorsBesideARebootedHost(t *testing.T) {
	began := time.Now()
	later := began.Add(time.Second)
	a := application{addresses: []string{"db1", "db2", "db3"}, failures: []failure{{at: later, via: "db1"}, {at: later, via: "db2"}, {at: later}, {via: "db2"}}}
	for down, want := range map[string]int{"": 3, "db1": 2, "db3": 3, "db1 db2 db3": 0} {
		if got := a.errorsBeside(strings.Fields(down), began); got != want {
			t.Errorf("with %q down, %d errors count, want %d", down, got, want)
		}
	}
}
