package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/chaos"
)

const ledgerFile, logDir = "jepsen/ledger.tsv", "bin/ledger-logs"

var errUsage = errors.New("usage: ledger due [-for DURATION] [-rows REGEXP] | update [-results DIR] | check [-results DIR]")

func main() {
	if err := command(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "ledger:", err)
		os.Exit(1)
	}
}

func command(args []string) error {
	if len(args) == 0 {
		return errUsage
	}
	budget := flag.Duration("for", math.MaxInt64, "how long due begins rows")
	rows := flag.String("rows", "", "due runs only the rows whose names match")
	resultDir := flag.String("results", "", "directory with the results of a whole gate")
	if err := flag.CommandLine.Parse(args[1:]); err != nil {
		return err
	}
	l, err := load(ledgerFile)
	if err != nil {
		return err
	}
	defer l.summarize(os.Stdout)
	if args[0] == "due" {
		return runDue(l, *rows, *budget)
	}
	candidates, gate, err := survey(*resultDir)
	if err != nil {
		return err
	}
	switch args[0] {
	case "update":
		for _, change := range l.update(candidates, gate) {
			fmt.Println("ledger:", change)
		}
		return l.save(ledgerFile)
	case "check":
		return check(l, candidates, gate)
	}
	return errUsage
}

// survey returns no gateRun without a directory.
func survey(resultDir string) (candidates map[string]candidate, gate gateRun, err error) {
	scenarios, err := chaos.Scenarios(nil, true)
	if err != nil {
		return nil, nil, err
	}
	candidates, err = discover(os.DirFS("."), scenarios)
	if err == nil && resultDir != "" {
		gate, err = readGateRun(os.DirFS(resultDir))
	}
	return candidates, gate, err
}

func check(l ledger, candidates map[string]candidate, gate gateRun) error {
	if changes := l.update(candidates, gate); len(changes) > 0 {
		return fmt.Errorf("%s is out of date; run `make ledger`, which will:\n%s", ledgerFile, strings.Join(changes, "\n"))
	}
	if names := l.forgotten(candidates, gate); gate != nil && len(names) > 0 {
		return fmt.Errorf("the gate has not run these, perhaps for a build tag; give each a row in %s:\n%s", ledgerFile, strings.Join(names, "\n"))
	}
	return nil
}

func runDue(l ledger, rows string, budget time.Duration) error {
	picked, err := regexp.Compile(rows)
	if err != nil {
		return fmt.Errorf("-rows: %w", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	commit, err := exec.CommandContext(ctx, "git", "rev-parse", "--short=8", "HEAD").Output()
	if err != nil {
		return fmt.Errorf("ask git for the commit: %w", err)
	}
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		return err
	}
	return runner{ledgerFile, logDir, strings.TrimSpace(string(commit)), os.Stdout}.due(ctx, l, picked, budget)
}
