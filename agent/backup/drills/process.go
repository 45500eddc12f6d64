package drills

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/mysqld"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/progress"
)

const (
	leastReserve = 1 << 30
	reserveShare = 10               // a tenth of the disk
	stopGrace    = 15 * time.Second // for a stopped drill to release its hold

	niceness = 10
	// Arguments of ioprio_set. The idle class could starve a drill for ever on a busy disk.
	ioProcessGroup, ioLowestBestEffort = 2, 2<<13 | 7
)

// order is what the agent writes to the drill's process.
type order struct {
	Group, Dir string
	Reserve    int64
	Live       *restore.Checksums
}

// outcome is the answer of the drill's process.
type outcome struct {
	Backup, Position string
	Point            time.Time
	Tables           int
	Warnings         []string
	Compared         *restore.Comparison
	NotCompared      string // why Compared is nil

	Phase, Error string
	OtherRows    bool // the restore of Backup differs from the primary
	Unable       bool // the error is this host's or this moment's, and says nothing about the archive
}

func unable(err error) outcome { return outcome{Error: err.Error(), Unable: true} }

func (c Config) scratch() string { return filepath.Join(c.Dir, "zero-drills-"+store.Name(c.Server)) }

func (c Config) clear() {
	if err := os.RemoveAll(c.scratch()); err != nil {
		c.Logger.Warn("cannot remove the files of a restore test", "error", err)
	}
}

// spawn runs a drill in a new process of this program.
func (c Config) spawn(ctx context.Context, group string) (out outcome) {
	c.clear()
	defer c.clear()
	if err := os.Mkdir(c.scratch(), 0o700); err != nil {
		return unable(fmt.Errorf("%w: %w", restore.ErrDirectory, err))
	}
	disk, err := durable.VolumeOf(c.scratch())
	if err != nil {
		return unable(fmt.Errorf("%w: %w", restore.ErrDirectory, err))
	}
	reserve := cmp.Or(c.Reserve, max(leastReserve, disk.Total/reserveShare))
	live, whyNot := c.checksums(ctx)
	request, err := json.Marshal(order{group, c.scratch(), reserve, live})
	if err != nil {
		return unable(err)
	}
	ctx, cancel := progress.Watch(ctx, longestStall)
	defer cancel()
	var complaints strings.Builder
	cmd := exec.CommandContext(ctx, "/proc/self/exe", c.Args...)
	cmd.Args[0], cmd.Stdin, cmd.Stderr = os.Args[0], bytes.NewReader(request), &complaints
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, stopGrace
	// The kernel sends the signal when the starting thread ends.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM, Setpgid: true}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	answer := &drillOutput{ctx: ctx}
	cmd.Stdout = answer
	err = cmd.Run()
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return outcome{Error: fmt.Sprint("the restore test made no progress for ", longestStall)}
	}
	if err = cmp.Or(err, json.Unmarshal(answer.text, &out)); err != nil {
		return unable(fmt.Errorf("the restore test's process ended without a result: %w: %.1000s", err, complaints.String()))
	}
	out.NotCompared = whyNot
	return out
}

// checksums reads the primary's checksums, or says why not. A drill without them still proves that the archive restores.
func (c Config) checksums(ctx context.Context) (_ *restore.Checksums, whyNot string) {
	if c.Checksums == nil {
		return nil, "that needs a continuous archive"
	}
	live, err := c.Checksums(ctx, max(c.Every/4, time.Minute))
	if err != nil {
		return nil, err.Error()
	}
	return live, ""
}

// rows says what a passed drill has compared.
func (o outcome) rows(names bool) string {
	if o.Compared == nil {
		return "no row was compared with the primary's: " + o.NotCompared
	}
	return o.Compared.Summary(names)
}

// drillOutput collects what the drill's process writes: an empty line now and then while it advances, and then its outcome.
type drillOutput struct {
	ctx  context.Context
	text []byte
}

func (o *drillOutput) Write(p []byte) (int, error) {
	progress.Note(o.ctx)
	o.text = append(o.text, p...)
	return len(p), nil
}

// Serve is the drill's process. It reads the agent's order from in, drills the archive, and writes the outcome to out.
// The order names the archive's group.
func Serve(ctx context.Context, a backup.Archive, in io.Reader, out io.Writer) error {
	var o order
	if err := json.NewDecoder(in).Decode(&o); err != nil {
		return fmt.Errorf("read the agent's order: %w", err)
	}
	if err := giveWay(); err != nil {
		return fmt.Errorf("lower the restore test's priority: %w", err)
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	ctx = progress.Observe(ctx, time.Minute, func() { fmt.Fprintln(out) })
	var phase string
	a.Group = o.Group
	report, err := restore.Request{Archive: a, Reserve: o.Reserve, Live: o.Live, Phase: func(p string) { phase = p }}.Drill(ctx, o.Dir)
	if err != nil {
		return json.NewEncoder(out).Encode(outcome{
			Phase: phase, Error: err.Error(), Unable: ctx.Err() != nil || mayPassLater(err), Backup: report.Backup, OtherRows: errors.Is(err, restore.ErrRows) && report.Backup != "",
		})
	}
	return json.NewEncoder(out).Encode(outcome{
		Backup: report.Backup, Position: report.Position, Point: report.Point, Tables: len(report.Tables), Warnings: report.Warnings, Compared: report.Compared,
	})
}

// mayPassLater reports whether another host, or a later attempt, could succeed with the same backups.
func mayPassLater(err error) bool {
	if errors.Is(err, history.ErrBranches) { // after a switch, the archive has the new primary's writes before it has the new mark
		return true
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL {
		return true // the host was out of memory
	}
	causes := []error{restore.ErrDirectory, crypt.ErrNoKey, mariabackup.ErrMissing, mysqld.ErrMissing, child.ErrCannotRun, store.ErrUnavailable, store.ErrDenied, store.ErrNoBucket}
	return !errors.Is(err, store.ErrCold) && slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// giveWay puts this process and its future children behind the serving server, for the processor, the disks and the memory.
// Only a process group's priority reaches all threads.
func giveWay() error {
	if nice, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0); err != nil || 20-nice < niceness { // the kernel returns 20 minus the value
		if err := syscall.Setpriority(syscall.PRIO_PGRP, 0, niceness); err != nil {
			return err
		}
	}
	_, _, _ = syscall.Syscall(syscall.SYS_IOPRIO_SET, ioProcessGroup, 0, ioLowestBestEffort) // a hint, which some sandboxes forbid
	return os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
}
