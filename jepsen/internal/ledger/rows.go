package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

type result string

const (
	unrun   result = "new"
	passed  result = "passed"
	slow    result = "slow"
	skipped result = "skipped"
	failed  result = "failed"
)

var results = []result{passed, slow, failed, skipped, unrun}

// These begin the names of the rows.
const (
	testRow     = "test "
	packageRow  = "package "
	scenarioRow = "scenario "
	partRow     = "part "
)

const (
	header = "name\tresult\tran\tseconds\tpassed\tseed\taging\tcommand"
	none   = "-"
)

// row is a line of the ledger. The package's comment explains its columns.
type row struct {
	name    string
	result  result
	ran     time.Time
	seconds int
	passed  string
	seed    string
	aging   int
	command string
}

func newRow(name, command string) *row {
	return &row{name: name, result: unrun, passed: none, seed: none, aging: 1, command: command}
}

func (r *row) took() time.Duration { return time.Duration(r.seconds) * time.Second }

func (r *row) String() string {
	ran := none
	if !r.ran.IsZero() {
		ran = r.ran.UTC().Format(time.RFC3339)
	}
	return fmt.Sprintf("%s\t%s\t%s\t%d\t%s\t%s\t%d\t%s", r.name, r.result, ran, r.seconds, r.passed, r.seed, r.aging, r.command)
}

func parseRow(line string) (*row, error) {
	f := strings.Split(strings.TrimSpace(line), "\t")
	if len(f) != 8 {
		return nil, fmt.Errorf("it has %d columns between tabs, and needs 8", len(f))
	}
	r := &row{name: f[0], result: result(f[1]), passed: f[4], seed: f[5], command: f[7]}
	if !slices.Contains(results, r.result) {
		return nil, fmt.Errorf("the result %q is none of %v", r.result, results)
	}
	var badTime, badSeconds, badAging error
	if f[2] != none {
		r.ran, badTime = time.Parse(time.RFC3339, f[2])
	}
	r.seconds, badSeconds = strconv.Atoi(f[3])
	r.aging, badAging = strconv.Atoi(f[6])
	return r, errors.Join(badTime, badSeconds, badAging)
}

// ledger has the rows by name.
type ledger map[string]*row

func load(path string) (ledger, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	l := ledger{}
	for i, line := range strings.Split(string(text), "\n") {
		if bare := strings.TrimSpace(line); bare == "" || bare == header {
			continue
		}
		r, err := parseRow(line)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, i+1, err)
		}
		if l[r.name] != nil {
			return nil, fmt.Errorf("%s:%d: %s has a row already", path, i+1, r.name)
		}
		l[r.name] = r
	}
	return l, nil
}

func (l ledger) save(path string) error {
	var lines []string
	for _, r := range l {
		lines = append(lines, r.String()+"\n")
	}
	slices.Sort(lines)
	if err := os.WriteFile(path+".new", []byte(header+"\n"+strings.Join(lines, "")), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
