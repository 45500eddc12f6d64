package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	// rowTimeout ends a row that hangs.
	rowTimeout = 3 * time.Hour
	// cleanupTimeout is how long an interrupted row may take to stop its servers.
	cleanupTimeout = time.Minute
)

var (
	errRowsFailed = errors.New("rows have failed")
	notInFileName = regexp.MustCompile(`[^\w.]+`)
)

// runner runs rows one at a time, because some measure speeds.
type runner struct {
	file   string // of the ledger
	logs   string // a directory
	commit string
	out    io.Writer
}

// due begins rows until the budget is spent, and saves each result. It passes over a row that took longer than the time that
// remains, except for the first, which would otherwise never run.
func (n runner) due(ctx context.Context, l ledger, picked *regexp.Regexp, budget time.Duration) (verdict error) {
	began, first := time.Now(), true
	for _, r := range l.inTurn(began) {
		fits := first || r.took() < budget-time.Since(began)
		if !picked.MatchString(r.name) || !fits {
			continue
		}
		first = false
		if err := n.run(ctx, r); err != nil {
			return fmt.Errorf("run %s: %w", r.name, err)
		}
		if err := l.save(n.file); err != nil {
			return err
		}
		fmt.Fprintf(n.out, "%-7s %5d s  %s\n", r.result, r.seconds, r.name)
		if r.result == failed {
			verdict = fmt.Errorf("%w, and %s has their output", errRowsFailed, n.logs)
		}
	}
	if first {
		return fmt.Errorf("no row's name matches %s", picked)
	}
	return verdict
}

// run records a row's result. An interrupted row stays as it was.
func (n runner) run(ctx context.Context, r *row) error {
	seed := r.seed // another seed could pass while the fault remains
	if seed == none {
		seed = fmt.Sprint(testkit.DefaultSeed + 1 + rand.Uint64N(1e9))
	}
	log, err := os.Create(filepath.Join(n.logs, notInFileName.ReplaceAllString(r.name, "-")+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	began := time.Now()
	ended := execute(ctx, r.command, seed, log)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if ended != nil {
		fmt.Fprintln(log, "ledger:", ended)
	}
	output, err := os.ReadFile(log.Name())
	if err != nil {
		return err
	}
	r.result = judge(r.name, ended, string(output))
	r.ran, r.seconds, r.seed = time.Now(), int(time.Since(began).Seconds()), none
	switch r.result {
	case passed, slow:
		r.passed = n.commit
	case failed:
		r.seed = seed
	case skipped, unrun:
	}
	return nil
}

func execute(ctx context.Context, command, seed string, log *os.File) error {
	ctx, cancel := context.WithTimeout(ctx, rowTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-ec", command)
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "SHORT=", "CI=true", "ZERO_KEEP_FAILED=1", "ZERO_SEED="+seed, testkit.ReportSpeeds+"=1")
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = cleanupTimeout
	return cmd.Run()
}

// judge reads a row's output. go test also exits with 0 if it has skipped the test, or has found none of that name.
func judge(name string, ended error, output string) result {
	reports := func(outcome string) bool {
		return strings.Contains(output, "--- "+outcome+": "+strings.TrimPrefix(path.Ext(name), ".")+" (")
	}
	isTest := strings.HasPrefix(name, testRow)
	switch {
	case ended != nil:
		return failed
	case isTest && reports("SKIP"):
		return skipped
	case isTest && !reports("PASS"):
		return failed
	case strings.Contains(output, testkit.MissedSpeedMark):
		return slow
	}
	return passed
}
