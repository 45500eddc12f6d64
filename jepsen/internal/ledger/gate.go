package main

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
)

const module = "github.com/zerokeeper/zero/"

// gateRun has each test that has ended in the gate, by the name of its row. The value is false if every part has skipped it.
type gateRun map[string]bool

func readGateRun(dir fs.FS) (gateRun, error) {
	files, err := fs.Glob(dir, "*.json")
	if err != nil {
		return nil, err
	}
	g := gateRun{}
	for _, file := range files {
		if err := g.read(dir, file); err != nil {
			return nil, fmt.Errorf("read the results in %s: %w", file, err)
		}
	}
	return g, nil
}

func (g gateRun) read(dir fs.FS, file string) error {
	f, err := dir.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	for events := json.NewDecoder(f); ; {
		var e struct{ Action, Package, Test string }
		if err := events.Decode(&e); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if slices.Contains([]string{"pass", "fail", "skip"}, e.Action) {
			name := testRow + strings.TrimPrefix(e.Package, module) + "." + e.Test
			g[name] = g[name] || e.Action != "skip"
		}
	}
}

// update adds and removes rows, and says which.
func (l ledger) update(candidates map[string]candidate, gate gateRun) (changes []string) {
	for name, c := range candidates {
		ran, ended := gate[name]
		onlySkipped := ended && !ran
		if l[name] == nil && (c.needsRow || onlySkipped) {
			l[name] = newRow(name, c.command)
			changes = append(changes, "add "+name)
		}
	}
	for name := range l {
		if _, exists := candidates[name]; !exists && !strings.HasPrefix(name, partRow) {
			delete(l, name)
			changes = append(changes, "remove "+name)
		}
	}
	slices.Sort(changes)
	return changes
}

// forgotten returns the tests that have no row, and that a whole gate has not run.
func (l ledger) forgotten(candidates map[string]candidate, gate gateRun) (names []string) {
	for name := range candidates {
		if strings.HasPrefix(name, testRow) && l[name] == nil && !gate[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
