package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/zerokeeper/zero/jepsen/chaos"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var everyRow = regexp.MustCompile("")

func ledgerOf(rows ...*row) ledger {
	l := ledger{}
	for _, r := range rows {
		l[r.name] = r
	}
	return l
}

func newRunner(t *testing.T) runner {
	return runner{filepath.Join(t.TempDir(), "ledger.tsv"), t.TempDir(), "c0ffee", io.Discard}
}

func TestOrder(t *testing.T) {
	now := time.Now()
	ran := func(name string, last result, hours time.Duration, aging int) *row {
		return &row{name: name, result: last, ran: now.Add(-hours * time.Hour), aging: aging}
	}
	want := []*row{ran("f", failed, 1, 1), newRow("e", "true"), ran("d", passed, 30, 2), ran("c", slow, 50, 1), ran("b", skipped, 40, 1), ran("a", passed, 10, 2)}
	if got := ledgerOf(want...).inTurn(now); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestResultsAreRecorded(t *testing.T) {
	const pass = "echo '--- PASS: TestA (0.1s)'"
	for command, want := range map[string]result{
		pass: passed,
		pass + "; echo " + testkit.MissedSpeedMark:    slow,
		pass + "; false | cat":                        failed,
		"echo " + testkit.MissedSpeedMark + "; false": failed,
		"echo '--- SKIP: TestA (0.0s)'":               skipped,
		"echo '--- PASS: TestAB (0.0s)'":              failed,
	} {
		n := newRunner(t)
		verdict := n.due(t.Context(), ledgerOf(newRow("test x.TestA", command)), everyRow, time.Hour)
		saved, err := load(n.file)
		if err != nil {
			t.Fatal(err)
		}
		r, passes := saved["test x.TestA"], want == passed || want == slow
		if r.result != want || (r.passed == n.commit) != passes || errors.Is(verdict, errRowsFailed) != (want == failed) {
			t.Errorf("want %s, got %v: %v", want, r, verdict)
		}
	}
}

func TestAFailedSeedIsRepeatedUntilItPasses(t *testing.T) {
	n, r := newRunner(t), newRow("part a", "")
	var seeds []string
	for _, end := range []string{"false", "true", "true"} {
		r.command = "echo $ZERO_SEED; " + end
		ran := n.run(t.Context(), r)
		output, err := os.ReadFile(filepath.Join(n.logs, "part-a.log"))
		if err := errors.Join(ran, err); err != nil {
			t.Fatal(err)
		}
		seeds = append(seeds, strings.Fields(string(output))[0])
	}
	if seeds[0] != seeds[1] || seeds[1] == seeds[2] {
		t.Errorf("the seeds were %v", seeds)
	}
}

func TestOnlyTheFirstRowMayExceedTheBudget(t *testing.T) {
	first, long, short := newRow("part a", "true"), newRow("part b", "true"), newRow("part c", "true")
	first.result, first.seconds, long.seconds, short.result = failed, 7200, 7200, skipped
	err := newRunner(t).due(t.Context(), ledgerOf(first, long, short), everyRow, time.Hour)
	if err != nil || first.result != passed || long.result != unrun || short.result != passed {
		t.Errorf("%v\n%v\n%v\n%v", err, first, long, short)
	}
}

func TestAnInterruptedRowHasNotFailed(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := newRow("part a", "true")
	if err := newRunner(t).run(ctx, r); !errors.Is(err, context.Canceled) || r.result != unrun {
		t.Errorf("%v: %v", r, err)
	}
}

func TestNoTestIsForgotten(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	event := func(action, test string) string {
		return `{"Action":"` + action + `","Package":"` + module + `a","Test":"` + test + `"}`
	}
	tree := fstest.MapFS{
		"a/a_test.go":               file("package a; func TestMain(){}; func TestRuns(){}; func TestSkips(){ testing.Short() }"),
		"a/b_test.go":               file("//go:build rare\npackage a; func TestTagged(){}"),
		"jepsen/suites/s/s_test.go": file("package s\nvar long = flag.Bool(); func TestFleet(){}"),
		"other/go.mod":              file(""),
		"other/o_test.go":           file("package o; func TestOther(){}"),
		"1.json":                    file(event("pass", "TestRuns") + event("skip", "TestSkips")),
		"2.json":                    file(event("skip", "TestRuns")),
	}
	candidates, err := discover(tree, []*chaos.Scenario{{Name: "G1"}})
	gate, other := readGateRun(tree)
	if err := errors.Join(err, other); err != nil {
		t.Fatal(err)
	}
	if check(ledger{}, candidates, nil) == nil {
		t.Error("an empty ledger passes")
	}
	l := ledgerOf(newRow("part own", "true"), newRow("test a.TestDeleted", "true"))
	want := []string{"add package a", "add scenario G1", "add test a.TestSkips", "add test jepsen/suites/s.TestFleet", "remove test a.TestDeleted"}
	if got := l.update(candidates, gate); !slices.Equal(got, want) {
		t.Fatalf("got %q", got)
	}
	if got := l["test jepsen/suites/s.TestFleet"].command; got != "make s LONG=1 TEST=TestFleet" {
		t.Errorf("the command is %q", got)
	}
	if err := check(l, candidates, gate); err == nil || !strings.HasSuffix(err.Error(), ":\ntest a.TestTagged") {
		t.Errorf("a test that runs nowhere: %v", err)
	}
	l["test a.TestTagged"] = &row{result: failed}
	if err := check(l, candidates, gate); err != nil {
		t.Errorf("a failed row blocks the gate: %v", err)
	}
}

func TestBadLinesAreRefused(t *testing.T) {
	good, path := newRow("part a", "true").String(), newRunner(t).file
	for text, want := range map[string]string{
		good + "\r\n" + good:                  ":2: part a has a row already",
		strings.ReplaceAll(good, "\t", " "):   "needs 8",
		strings.Replace(good, "new", "ok", 1): `"ok" is none of`,
		strings.Replace(good, "0", "1m", 1):   `"1m"`,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := load(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
