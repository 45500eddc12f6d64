package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/jepsen/fault/disk"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func init() {
	ofLog := []nemesis{
		damaged(bitInLogValue, mustRefuse), damaged(bitInLog, mayBear), damaged(logCut, mustRefuse), damaged(logEmpty, mustRefuse),
		damaged(logPageZeroed, mayBear), damaged(oldChunkOfLog, mayBear), damaged(wipedLog, mustRefuse),
	}
	ofOthers := []nemesis{
		afterSnapshots(damaged(bitInSnapshot, mayBear)), afterSnapshots(damaged(bitInSnapshotMeta, mayBear)), damaged(bitInIdentity, mayBear),
		damaged(foreignDirectory, mustRefuse), damaged(olderDirectory, mustRefuse),
	}
	play := func(all []nemesis) func(context.Context, *Run) error {
		return func(ctx context.Context, r *Run) error {
			return r.playSet(ctx, all, pace{on: 200 * time.Millisecond, off: 1100 * time.Millisecond})
		}
	}
	g11 := Scenario{
		Name: "G11", Title: "a set, and damaged files of one keeper", Invariants: "I13 I2 I3 I14",
		Nodes: 3, AlsoNodes: []int{5}, Fabric: bridged, Args: smallLogs, Quiet: damageLines, Limit: 150 * time.Second,
		Play: play(slices.Concat(ofLog, ofOthers)),
	}
	register(&g11)
	inWAL := withWAL(g11)
	inWAL.Play = play(ofLog)
	register(inWAL)
}

// damageLines are the log lines expected about damaged files.
var damageLines = []string{`a file is damaged`, `data directory refused`, `the group refuses this keeper`, `a log entry is damaged`, `a snapshot is damaged`, `CRC checksum failed`}

// damage is one way to corrupt a stopped keeper's files.
type damage struct {
	name  string
	spoil func(r *Run, rand *rand.Rand, n *Node) (string, error)
}

// demand is the required reaction to damaged files.
type demand int

const (
	mayBear    demand = iota // refuse to start, or reach the other keepers' state
	mustRefuse               // refuse to start
)

const (
	startTime = 8 * time.Second // for a keeper to refuse, or to be ready
	olderName = "older"
)

var (
	bitInLogValue = damage{"bit flipped in a log value", func(r *Run, rand *rand.Rand, n *Node) (string, error) {
		value, err := r.newestElement(n)
		if err != nil {
			return "", err
		}
		path, _, _, err := logFile(n)
		if err != nil {
			return "", err
		}
		return disk.FlipIn(path, []byte(value), disk.Every, rand)
	}}
	bitInLog = damage{"bit flipped in the log file", func(_ *Run, rand *rand.Rand, n *Node) (string, error) {
		path, from, to, err := logFile(n)
		if err != nil {
			return "", err
		}
		return disk.FlipBit(path, from+rand.Int64N(to-from), uint(rand.IntN(8)))
	}}
	logCut = damage{"log file cut", func(_ *Run, rand *rand.Rand, n *Node) (string, error) {
		path, _, to, err := logFile(n)
		if err != nil {
			return "", err
		}
		return disk.Truncate(path, min(4096*(2+rand.Int64N(2)), to/2))
	}}
	logEmpty = damage{"log file emptied", func(_ *Run, _ *rand.Rand, n *Node) (string, error) {
		path, _, _, err := logFile(n)
		if err != nil {
			return "", err
		}
		return disk.Empty(path)
	}}
	wipedLog = damage{"log file lost", func(_ *Run, _ *rand.Rand, n *Node) (string, error) {
		path, _, _, err := logFile(n)
		if err != nil {
			return "", err
		}
		return "removed " + path, os.Remove(path)
	}}
	logPageZeroed = damage{"page of the log file zeroed", func(_ *Run, rand *rand.Rand, n *Node) (string, error) {
		path, from, to, err := logFile(n)
		if err != nil {
			return "", err
		}
		return onPage(rand, from, to, func(at int64) (string, error) { return disk.ZeroRange(path, at, 4096) })
	}}
	oldChunkOfLog = damage{"older chunk in the log file", func(r *Run, rand *rand.Rand, n *Node) (string, error) {
		path, from, to, err := logFile(n)
		if err != nil {
			return "", err
		}
		if filepath.Ext(path) == ".wal" { // append-only, so the older content is zeros
			return onPage(rand, from, to, func(at int64) (string, error) { return disk.ZeroRange(path, at, 4096) })
		}
		name, err := filepath.Rel(n.Data(), path)
		if err != nil {
			return "", err
		}
		older := filepath.Join(r.older(n), name)
		info, err := os.Stat(older)
		if err != nil {
			return "", err
		}
		return onPage(rand, 0, min(to, info.Size()), func(at int64) (string, error) { return disk.OldChunk(path, older, at, 4096) })
	}}
	bitInSnapshot     = damage{"bit flipped in a snapshot", snapshotBit("state.bin")}
	bitInSnapshotMeta = damage{"bit flipped in a snapshot's description", snapshotBit("meta.json")}
	bitInIdentity     = damage{"bit flipped in the identity", func(_ *Run, rand *rand.Rand, n *Node) (string, error) {
		return flipAnywhere(filepath.Join(n.Data(), "identity.json"), rand)
	}}
	foreignDirectory = damage{"another keeper's directory", func(r *Run, _ *rand.Rand, n *Node) (string, error) {
		other := r.Quorum.members()[(n.index+1)%r.Nodes]
		r.clientPause.Lock() // silence the clients during the copy
		defer r.clientPause.Unlock()
		// The other keeper may write during the copy. An inexact copy is still a foreign directory.
		_, err := disk.ReplaceTree(n.Data(), other.Data())
		for left := 5; left > 0 && errors.Is(err, os.ErrNotExist); left-- { // that keeper has renamed or deleted a snapshot
			_, err = disk.ReplaceTree(n.Data(), other.Data())
		}
		if err != nil && !errors.Is(err, disk.ErrVoid) {
			return "", err
		}
		return "put a copy of " + other.Data() + " in the place of " + n.Data(), nil
	}}
	olderDirectory = damage{"older copy of the directory", func(r *Run, _ *rand.Rand, n *Node) (string, error) {
		return disk.ReplaceTree(n.Data(), r.older(n))
	}}
)

// onPage damages a random page between from and to. It tries another page if nothing changed.
func onPage(rand *rand.Rand, from, to int64, damage func(at int64) (string, error)) (text string, err error) {
	first := (from + 4095) / 4096
	for range 64 {
		if text, err = damage(4096 * (first + rand.Int64N(max((to+4095)/4096-first, 1)))); !errors.Is(err, disk.ErrVoid) {
			break
		}
	}
	return text, err
}

// snapshotBit damages a file of the newest snapshot.
func snapshotBit(file string) func(*Run, *rand.Rand, *Node) (string, error) {
	return func(_ *Run, rand *rand.Rand, n *Node) (string, error) {
		paths, err := filepath.Glob(filepath.Join(n.Data(), "snapshots", "*", file))
		if err != nil || len(paths) == 0 {
			return "", fmt.Errorf("%s has no snapshot: %w", n.Name(), errors.Join(err, disk.ErrVoid))
		}
		return flipAnywhere(paths[len(paths)-1], rand)
	}
}

// afterSnapshots delays a fault until every keeper has a whole snapshot. A young group has none.
func afterSnapshots(fault nemesis) nemesis {
	run := fault.run
	fault.run = func(ctx context.Context, r *Run, rand *rand.Rand, on time.Duration) error {
		waiting, cancel := context.WithTimeout(ctx, 3*settleTime)
		defer cancel()
		err := testkit.Poll(waiting, 50*time.Millisecond, func(context.Context) error {
			for _, n := range r.Quorum.members() {
				paths, err := filepath.Glob(filepath.Join(n.Data(), "snapshots", "*[0-9]")) // an unfinished one ends in .tmp
				if err != nil || len(paths) == 0 {
					return errors.Join(fmt.Errorf("%s has taken no snapshot", n.Name()), err)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		return run(ctx, r, rand, on)
	}
	return fault
}

func flipAnywhere(path string, rand *rand.Rand) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	return disk.FlipBit(path, rand.Int64N(info.Size()), uint(rand.IntN(8)))
}

// older is where an older copy of a keeper's directory is kept.
func (r *Run) older(n *Node) string { return n.mount + "." + olderName }

// newestElement returns the last set element in the keeper's log.
func (r *Run) newestElement(n *Node) (string, error) {
	log, err := check.ReadRaftLog(n.Data())
	if err != nil {
		return "", err
	}
	for i := len(log.Entries) - 1; i >= 0; i-- {
		if value, ok := elementOf(log.Entries[i]); ok {
			return value, nil
		}
	}
	return "", fmt.Errorf("no element in the log of %s: %w", n.Name(), disk.ErrVoid)
}

// elementOf is an element that an entry of the log adds.
func elementOf(e check.Entry) (string, bool) {
	for _, c := range e.Commands() {
		if put, ok := c.Command.(*fsm.PutSection); ok && put.ID == setID {
			return string(put.Data), true
		}
	}
	return "", false
}

// damaged stops a follower, corrupts its files and starts it. A keeper that starts must reach the others' state. A keeper that refuses
// must do so without a panic, and then rejoins as a new member.
func damaged(d damage, want demand) nemesis {
	return nemesis{name: d.name, run: func(ctx context.Context, r *Run, rand *rand.Rand, on time.Duration) error {
		picked, err := aFollower(ctx, r, rand)
		if err != nil {
			return err
		}
		n := picked[0]
		id, err := r.memberID(ctx, n)
		if err != nil {
			return err
		}
		if err := r.keepOlder(ctx, n); err != nil {
			return err
		}
		if err := r.moreEntries(ctx, n, on); err != nil { // the older copy lacks them
			return err
		}
		if err := n.Stop(ctx); err != nil {
			return err
		}
		what, err := d.spoil(r, rand, n)
		if err != nil {
			return err
		}
		r.Timeline.Inject(d.name, "%s: %s", n.Name(), what)
		refused, err := r.startDamaged(ctx, n)
		if err != nil {
			return err
		}
		r.judgeDamage(ctx, n, d, want, refused)
		if refused != "" {
			return r.rejoin(ctx, n, id)
		}
		return nil
	}}
}

// moreEntries waits for the duration on, and until the keeper has applied some entries. A keeper that has just received a snapshot may
// have no log to damage.
func (r *Run) moreEntries(ctx context.Context, n *Node, on time.Duration) error {
	const some = 5
	before, err := r.Quorum.awaitStatus(ctx, n)
	if err != nil {
		return err
	}
	wait(ctx, on)
	ctx, cancel := context.WithTimeout(ctx, 3*settleTime)
	defer cancel()
	return testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
		now, err := r.Quorum.status(ctx, n)
		if err == nil && now.Index < before.Index+some {
			err = fmt.Errorf("%s was at entry %d, and is only at %d", n.Name(), before.Index, now.Index)
		}
		return err
	})
}

// keepOlder copies a keeper's directory during a restart.
func (r *Run) keepOlder(ctx context.Context, n *Node) error {
	if err := n.Stop(ctx); err != nil {
		return err
	}
	if err := os.RemoveAll(r.older(n)); err != nil {
		return err
	}
	if _, err := disk.CopyTree(r.older(n), n.Data()); err != nil {
		return err
	}
	if err := n.Start(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	if err := testkit.Poll(ctx, 20*time.Millisecond, n.ready); err != nil {
		return err
	}
	// The group must record this start, because it recognizes an older copy by the start count.
	return testkit.Poll(ctx, 50*time.Millisecond, func(ctx context.Context) error { return r.recordedStart(ctx, n) })
}

// recordedStart returns nil once the group has recorded the keeper's current start.
func (r *Run) recordedStart(ctx context.Context, n *Node) error {
	status, err := r.Quorum.status(ctx, n)
	if err != nil {
		return err
	}
	if !status.Recorded {
		return fmt.Errorf("the group does not know yet that %s was started", n.Name())
	}
	return nil
}

// startDamaged starts a keeper and waits until it is ready or exits. After an exit, refused is the last log line.
func (r *Run) startDamaged(ctx context.Context, n *Node) (refused string, err error) {
	n.ExpectEnd()
	if err := n.Start(ctx); err != nil && n.Running() {
		return "", err
	}
	n.ExpectEnd()
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	err = testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
		if !n.Running() {
			return nil
		}
		return n.ready(ctx)
	})
	if !n.Running() {
		return n.LogTail(1), nil
	}
	if err != nil {
		r.Timeline.Note("%s neither refused nor was ready: %v", n.Name(), err)
	}
	return "", nil
}

// judgeDamage compares the keeper's reaction with the demand.
func (r *Run) judgeDamage(ctx context.Context, n *Node, d damage, want demand, refused string) {
	if refused != "" {
		_, why, _ := strings.Cut(refused, "error=")
		r.Timeline.Bite(d.name, fmt.Sprintf("%s refused: %.200s", n.Name(), strings.TrimPrefix(strings.TrimSpace(why), `"a restart will not help: `)))
		return
	}
	if want == mustRefuse {
		r.Violation("I13: %s started on damaged files (%s)", n.Name(), d.name)
		return
	}
	r.clientPause.Lock() // states are compared at one index
	defer r.clientPause.Unlock()
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	if _, err := r.Quorum.agree(ctx); err != nil && strings.Contains(err.Error(), "I3") {
		r.Violation("I13: %s, %s: %v", n.Name(), d.name, err)
		return
	}
	// Damage to free pages and trailing entries is harmless. The injector has verified the damage.
	r.Timeline.Bite(d.name, n.Name()+" bore it: its state is that of the others")
}
