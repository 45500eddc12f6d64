package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// ErrRecovery is the base of the refusals of Skip and Alone: nothing was changed.
var ErrRecovery = errors.New("not recovered")

// maxBackups bounds the copies of one log that recoveries keep.
const maxBackups = 9

// Recovery describes the planned or completed work of Skip or Alone.
type Recovery struct {
	Index  uint64 // of the replaced entry (Skip) or of the new group's first snapshot (Alone)
	Term   uint64
	Was    string // why the replaced entry halted the keeper
	Epoch  uint64 // the cluster's epoch after the recovery
	Backup string // copies of raft.db, and of a WAL, as they were; empty when nothing was changed
	Next   string // the next entry that halts the keeper, if any
	Others []string

	ClusterID string // of the group that Alone begins
	Former    string // the old cluster id, which the others keep
}

// Skip replaces the entry that halts the group's keepers with an entry that
// raises the cluster epoch. The new bytes depend only on the preceding state,
// so every keeper gets the same. Without apply, Skip is a dry run.
func (o *Offline) Skip(index uint64, apply bool) (Recovery, error) {
	if _, err := o.scan(); err != nil && !errors.Is(err, errNonsense) {
		return Recovery{}, fmt.Errorf("%w: %w", ErrRecovery, err)
	}
	l := o.logs.get()
	if index < l.first || index > l.last {
		return Recovery{}, fmt.Errorf("%w: entry %d is not in this keeper's log (%d to %d). If it ends before it, start it as it is when the others have skipped the entry: they send it the new one", ErrRecovery, index, l.first, l.last)
	}
	was, err := o.replay()
	if err != nil {
		return Recovery{}, fmt.Errorf("%w: %w", ErrRecovery, err)
	}
	switch {
	case was.haltAt == 0:
		return Recovery{}, fmt.Errorf("%w: nothing in this keeper's log halts it, up to entry %d", ErrRecovery, l.last)
	case was.haltAt != index:
		return Recovery{}, fmt.Errorf("%w: it halts at entry %d, not at %d: %w", ErrRecovery, was.haltAt, index, was.halt)
	}
	var entry raft.Log
	if err := o.logs.GetLog(index, &entry); err != nil {
		return Recovery{}, fmt.Errorf("%w: entry %d: %w", ErrRecovery, index, err)
	}
	r := Recovery{Index: index, Term: entry.Term, Was: was.halt.Error(), Epoch: was.state.Epoch() + 1}
	if entry.Data, err = raising(r.Epoch); err != nil || !apply {
		return r, err
	}
	if r.Backup, err = o.backup(fmt.Sprintf(".before-skip-%d", index)); err != nil {
		return r, fmt.Errorf("%w: %w", ErrRecovery, err)
	}
	if err := o.logs.replace(&entry); err != nil {
		return r, fmt.Errorf("replace entry %d: %w. %s has the log as it was", index, err, r.Backup)
	}
	now, err := o.replay()
	if err != nil {
		return r, fmt.Errorf("replace entry %d: %w. %s has the log as it was", index, err, r.Backup)
	}
	if now.haltAt != 0 {
		r.Next = fmt.Sprintf("entry %d: %v", now.haltAt, now.halt)
	}
	return r, nil
}

// raising encodes a recovery's entry deterministically.
func raising(epoch uint64) ([]byte, error) {
	return fsm.Encode(fsm.Header{}, &fsm.RaiseClusterEpoch{Epoch: epoch})
}

// backup copies the log's files within the directory and returns the new names.
// It keeps the backups of earlier, perhaps interrupted, recoveries.
func (o *Offline) backup(suffix string) (string, error) {
	if o.dir == "" {
		return "", nil // a Storage has no files to copy
	}
	for n, first := 2, suffix; n <= maxBackups; n++ {
		if _, err := os.Lstat(filepath.Join(o.dir, raftFile+suffix)); errors.Is(err, fs.ErrNotExist) {
			break
		}
		suffix = fmt.Sprintf("%s-%d", first, n)
	}
	names := []string{raftFile}
	if o.logs.get().segments != nil {
		names = append(names, markFile, walDir)
	}
	for i, name := range names {
		from, to := filepath.Join(o.dir, name), filepath.Join(o.dir, name+suffix)
		copying := copyFile
		if name == walDir {
			copying = copyDir
		}
		if err := copying(from, to); err != nil {
			return "", fmt.Errorf("back up: %w", err)
		}
		names[i] = to
	}
	if err := durable.SyncDir(o.dir); err != nil {
		return "", fmt.Errorf("back up: %w", err)
	}
	return strings.Join(names, ", "), nil
}

// copyDir copies the files of a directory to a new one.
func copyDir(from, to string) error {
	files, err := os.ReadDir(from)
	if err == nil {
		err = os.Mkdir(to, 0o700)
	}
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := copyFile(filepath.Join(from, f.Name()), filepath.Join(to, f.Name())); err != nil {
			return err
		}
	}
	return durable.SyncDir(to)
}

// copyFile copies a file to a new one, which is durable.
func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("make a copy: %w", err)
	}
	_, err = io.Copy(out, in)
	if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return nil
}

// Alone recovers from the permanent loss of a majority. It makes this member
// the only one of a new group and raises the cluster epoch. The whole local log
// counts as committed; entries that only others had are lost. Surviving members
// remain the old group, and the groups refuse each other's Raft connections.
// Alone is refused while the reachable members and this keeper form a majority.
// Without apply, Alone is a dry run.
func (o *Offline) Alone(ctx context.Context, peers Peers, apply bool) (Recovery, error) {
	return o.alone(ctx, peers, nil, apply)
}

// Restore is Alone with a saved state in place of this member's own. It recovers from the loss of every keeper's data.
func (o *Offline) Restore(ctx context.Context, peers Peers, saved *fsm.State, apply bool) (Recovery, error) {
	return o.alone(ctx, peers, saved, apply)
}

// alone begins a new group with the saved state, or with this member's if saved is nil.
func (o *Offline) alone(ctx context.Context, peers Peers, saved *fsm.State, apply bool) (Recovery, error) {
	found, err := o.scan()
	if err != nil {
		return Recovery{}, fmt.Errorf("%w: %w", ErrRecovery, err)
	}
	was, err := o.replay()
	if err != nil {
		return Recovery{}, fmt.Errorf("%w: %w", ErrRecovery, err)
	}
	if saved != nil {
		was.state = saved
	} else if was.haltAt != 0 {
		return Recovery{}, fmt.Errorf("%w: it halts at entry %d: skip that first: %w", ErrRecovery, was.haltAt, was.halt)
	}
	config, _, err := o.configuration()
	if err != nil {
		return Recovery{}, fmt.Errorf("%w: %w", ErrRecovery, err)
	}
	self, ok := find(config, raft.ServerID(o.id.MemberID))
	if !ok || o.id.ClusterID == "" {
		return Recovery{}, fmt.Errorf("%w: this member (%s) is not in the group's configuration: recover another keeper of the group", ErrRecovery, o.id.MemberID)
	}
	r := Recovery{Term: found.LastTerm, Epoch: was.state.Epoch() + 1, ClusterID: randomID(), Former: o.id.ClusterID}
	r.Index = found.Last
	if found.Snapshot != nil && found.Snapshot.Index >= found.Last {
		r.Index, r.Term = found.Snapshot.Index, found.Snapshot.Term
	}
	r.Index, r.Term = max(r.Index, was.state.Index())+1, max(r.Term, was.state.Term())
	if r.Others, err = o.lost(ctx, peers, config); err != nil || !apply {
		return r, err
	}
	if r.Backup, err = o.backup(fmt.Sprintf(".before-alone-%d", r.Index)); err != nil {
		return r, fmt.Errorf("%w: %w", ErrRecovery, err)
	}
	if err := o.begin(self, r, was.state); err != nil {
		return r, fmt.Errorf("begin a group with this member alone: %w. Run it again; %s has the log as it was", err, r.Backup)
	}
	return r, nil
}

// lost lists the other members. It fails if the reachable voters and this
// keeper form a majority.
func (o *Offline) lost(ctx context.Context, peers Peers, config raft.Configuration) ([]string, error) {
	var all, answered []string
	alive := 0
	for _, s := range config.Servers {
		if string(s.ID) == o.id.MemberID {
			if s.Suffrage == raft.Voter {
				alive++
			}
			continue
		}
		all = append(all, fmt.Sprintf("%s at %s", s.ID, s.Address))
		asking, cancel := context.WithTimeout(ctx, askTimeout)
		a, err := peers.Discover(asking, string(s.Address), api.KeeperDiscoverRequest{
			MemberID: o.id.MemberID, Name: o.id.Name, Address: string(s.Address), ClusterID: o.id.ClusterID,
		})
		cancel()
		if code, _ := api.CodeOf(err); code == api.PlainRefused || code == api.Revoked {
			return all, fmt.Errorf("%w: a keeper runs at %s and refuses this one, so the group may be alive: recover another keeper, or stop that one: %w",
				ErrRecovery, s.Address, err)
		}
		if err == nil && a.ClusterID == o.id.ClusterID && a.MemberID == string(s.ID) {
			answered = append(answered, string(s.Address))
			if s.Suffrage == raft.Voter {
				alive++
			}
		}
	}
	if total := voters(config); alive >= total/2+1 && total > 1 {
		return all, fmt.Errorf("%w: %v answer as members of this group: with this keeper that is a majority (%d of %d). Start it, nothing is lost", ErrRecovery, answered, alive, total)
	}
	return all, nil
}
