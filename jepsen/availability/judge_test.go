package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	for _, tt := range []struct {
		kind string
		o    outcome
		want verdict
	}{
		{"gap-all", outcome{Fleet: cost{NoWrites: 5}, Plain: cost{NoWrites: 3}}, passed},
		{"gap-all", outcome{Fleet: cost{NoWrites: 5.1}, Plain: cost{NoWrites: 3}}, broken},
		{"gap-all", outcome{Fleet: cost{Kills: 1}}, broken},
		{"gap-all", outcome{Fleet: cost{Failovers: 1}}, broken},
		{"gap-host", outcome{Fleet: cost{Kills: 1}}, broken},
		{"gap-host", outcome{Fleet: cost{Kills: 1, Failovers: 1}}, passed},
		{"gap-replicas", outcome{Fleet: cost{NoWrites: 11, NoWritesAfter: 1}}, passed},
		{"gap-replicas", outcome{Fleet: cost{NoWrites: 11, NoWritesAfter: 3}}, broken},
		{"pause", outcome{Fleet: cost{NoWrites: 3}}, broken},
		{"restart-agent", outcome{Fleet: cost{NoWrites: 3}}, broken},
		{"crash", outcome{Fleet: cost{Failovers: 1, Errors: 9}}, passed},
		{"crash", outcome{Fleet: cost{Clones: 1}}, broken},
		{"crashes", outcome{Fleet: cost{NoWrites: 60, Kills: 1, Clones: 1}}, passed},
		{"crashes", outcome{Fleet: cost{Calls: 1}}, broken},
		{"pause+lag", outcome{Fleet: cost{NoWrites: 7}, Plain: cost{NoWrites: 4}}, passed},
		{"pause+lag", outcome{Fleet: cost{NoWrites: 7.1}, Plain: cost{NoWrites: 4}}, broken},
		{"pause+lag", outcome{Fleet: cost{Kills: 1}}, broken},
		{"restart-server+lag", outcome{Fleet: cost{Clones: 1}}, broken},
		{"disk-all", outcome{Fleet: cost{NoWrites: 11}, Plain: cost{NoWrites: 8}}, passed},
		{"disk-all", outcome{Fleet: cost{Kills: 1, Failovers: 1}}, broken},
		{"crash-replicas+lag", outcome{Fleet: cost{NoWrites: 3}}, passed},
		{"crash-replicas+lag", outcome{Fleet: cost{NoWrites: 3.1}}, broken},
		{"gap-all+dump", outcome{Fleet: cost{NoWrites: 6}}, passed},
		{"gap-all+dump", outcome{Fleet: cost{Aborted: 1}}, broken},
		{"gap-host+dump", outcome{Fleet: cost{Aborted: 1, Failovers: 1}}, passed},
		{"gap-all+alter", outcome{Fleet: cost{Aborted: 1}}, passed},
		{"gap-all+alter", outcome{Fleet: cost{Kills: 1}}, broken},
		{"crash", outcome{Stall: 0.4}, passed},
		{"crash", outcome{Stall: 0.5}, void},
		{"crash", outcome{Stall: 3, Fleet: cost{NoWrites: 9}}, void},
		{"crash", outcome{Plain: cost{Calls: 1}}, void},
		{"alter", outcome{Stall: 3, Fleet: cost{Lost: 1}}, broken},
		{"alter", outcome{Plain: cost{Lost: 1}}, broken},
		{"alter", outcome{Unfinished: true}, void},
		{"alter", outcome{Unfinished: true, Fleet: cost{Calls: 4}}, broken},
	} {
		got, reasons := judge(drawn(t, 1, 1, tt.kind)[0], tt.o, defaultAllowance)
		if got != tt.want || (got == passed) != (len(reasons) == 0) {
			t.Errorf("%s with %+v: %s %q, want %s", tt.kind, tt.o, got, reasons, tt.want)
		}
	}
}

func TestWithoutWrites(t *testing.T) {
	for want, moments := range map[int64][]int64{
		0:    {1200, 1400, 1600, 1800},
		1000: {900, 2100},
		800:  {0, 1400, 1500, 1600, 5000},
		900:  {1050, 1500, 1950}, // one write does not hide an outage
	} {
		var acks []time.Time
		for _, ms := range moments {
			acks = append(acks, time.UnixMilli(ms))
		}
		if got := withoutWrites(acks, time.UnixMilli(1000), time.UnixMilli(2000)); got.Milliseconds() != want {
			t.Errorf("writes at %v: %v, want %d ms", moments, got, want)
		}
	}
}

func TestRowInDoubtHidesNoLostRow(t *testing.T) {
	if got := missing([]int64{1, 2, 4}, map[int64]bool{1: true, 3: true, 4: true}); !slices.Equal(got, []int64{2}) {
		t.Errorf("got %v, want [2]", got)
	}
}

func TestExitCode(t *testing.T) {
	for _, tt := range []struct {
		outcomes []outcome
		err      error
		want     int
	}{
		{[]outcome{{Verdict: void, Repeated: true}, {Verdict: passed}}, nil, 0},
		{[]outcome{{Verdict: void}, {Verdict: passed}}, nil, 2},
		{[]outcome{{Verdict: broken}, {Verdict: void}}, nil, 1},
		{nil, errors.New("no lab"), 2},
	} {
		if got := exitCode([]report{{}, {Outcomes: tt.outcomes}}, tt.err); got != tt.want {
			t.Errorf("%+v, %v: %d, want %d", tt.outcomes, tt.err, got, tt.want)
		}
	}
}

func TestSumsLeaveOutVoidTroubles(t *testing.T) {
	var r report
	for _, v := range []verdict{passed, void, broken} {
		r.add(outcome{Verdict: v, Fleet: cost{NoWrites: 1, Errors: 2, Aborted: 10, Kills: 3, Clones: 4, Failovers: 5, Calls: 6, Lost: 7, Recovery: 8}, Plain: cost{NoWrites: 9}})
	}
	var table strings.Builder
	if err := r.print(&table); err != nil {
		t.Fatal(err)
	}
	const want = "fleet 2.0 4 20 6 8 10 12 14 16 plain 18.0 0 0 0 0 0 0 0 0 1 ok, 1 broken, 1 void"
	if !strings.HasSuffix(strings.Join(strings.Fields(table.String()), " "), want) {
		t.Errorf("want %q at the end of%s", want, &table)
	}
}

func TestMedianPauseBesideARelease(t *testing.T) {
	played := func(v verdict, pauses ...float64) (r report) {
		for _, pause := range pauses {
			r.add(outcome{Trouble: "crash", Verdict: v, Fleet: cost{Pause: pause}})
		}
		return r
	}
	for want, reports := range [][]report{
		0: {played(broken, 2, 1, 3), played(passed, 9, 2.1, 2)},
		1: {played(passed, 3, 1), played(passed, 2.3, 0, 2.3)},
		2: {played(void, 2), played(passed, 2)},
	} {
		reports[0].Baseline = true
		reports[1].Beside = compare(reports[1], reports[0])
		if got := exitCode(reports, nil); got != want || len(reports[1].Beside) != 1 {
			t.Errorf("%v: exit code %d, want %d", reports[1].Beside, got, want)
		}
	}
}
