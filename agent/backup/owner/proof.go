package owner

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/internal/logname"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/gtid"
)

// silence is how long a primary's mark stays unchanged before the primary counts as gone. That is three renewals.
const silence = 30 * time.Second

// archivedState is a server's state at some time, as the archive has it.
type archivedState struct {
	address string
	id      uint32
	state   gtid.Set
	time    time.Time
	log     string // of a segment
}

// writerEvidence is what an archive tells about its writers.
type writerEvidence struct {
	empty bool
	last  *archivedState // the primary's mark, or else the newest full backup
	own   *archivedState // the newest segment under this server's address and server_id
}

// lacksProof says why this agent must not take an archive from r, or returns "".
func (g *Guard) lacksProof(ctx context.Context, a backup.Archive, r record, cluster string) (string, error) {
	t, segments, err := findLast(ctx, a)
	switch {
	case err != nil:
		return "", err
	case t.empty && (r.Cluster == "" || r.By == g.address):
		return "", nil
	}
	s, err := g.inspect(ctx)
	if err != nil {
		return "", err
	}
	if t.own, err = findOwn(ctx, a, segments, g.address, s.id); err != nil {
		return "", err
	}
	last := cmp.Or(t.last, t.own)
	if last == nil {
		return "it holds nothing of this server", nil
	}
	inGroup := last.address == g.address
	if !inGroup {
		peers, err := g.cfg.Peers(ctx)
		if err != nil {
			return "", err
		}
		inGroup = slices.Contains(peers, last.address)
	}
	itself := last.address == g.address && last.id == s.id
	wrote := t.own != nil && s.has(t.own.log)
	switch {
	case slices.Contains(r.Former, cluster) && !itself:
		return "this cluster has lost it before", nil
	case !inGroup && time.Since(last.time) < silence:
		return last.address + " is writing to it", nil
	case wrote && (inGroup || s.executed.Covers(last.state)):
		return "", nil
	case r.Exclusive: // a restored copy can pass the remaining tests
		return "it has none of this server's binary logs, so this server may be a restored copy", nil
	case inGroup && s.lived(last.state, last.time) && !s.contradicts(t.own):
		return "", nil
	}
	if ends, err := endsAt(ctx, a, s); err != nil || ends {
		return "", err
	}
	return "this server's history does not continue that of " + last.address, nil
}

// contradicts reports whether the server has a segment's GTIDs in a file other than the segment's.
func (s server) contradicts(segment *archivedState) bool {
	if segment == nil {
		return false
	}
	_, found := s.holder(segment.state)
	return found && !s.has(segment.log)
}

// endsAt reports whether the server was restored to the very end of the archive, as after the loss of a site.
func endsAt(ctx context.Context, a backup.Archive, s server) (bool, error) {
	if !s.restored() {
		return false, nil
	}
	c, err := full.Load(ctx, a, time.Time{})
	if err != nil {
		return false, err
	}
	line, _, err := c.Survivor()
	base, ok := c.BaseOf(line, time.Time{})
	// With an error the archive has several branches, and thus no known end.
	return err == nil && ok && line.Archived().Union(base.Set()).Equal(s.applied), nil
}

// findLast looks for the last writer. It also returns the segments' manifests, newest first.
func findLast(ctx context.Context, a backup.Archive) (t writerEvidence, segments []store.Object, err error) {
	if segments, err = manifests(ctx, a, "binlog"); err != nil {
		return t, nil, err
	}
	backups, err := manifests(ctx, a, "full")
	if err != nil {
		return t, nil, err
	}
	var mark history.Mark
	err = store.GetJSON(ctx, a.Store, key(a, "primary.json"), &mark)
	t.empty = errors.Is(err, store.ErrNotFound) && len(segments)+len(backups) == 0
	if t.last, err = sight(archivedState{address: mark.Server, id: mark.ServerID, time: mark.Time}, mark.State, err); t.last != nil || err != nil {
		return t, segments, err
	}
	for _, o := range backups {
		var m full.Manifest
		err = store.GetJSON(ctx, a.Store, o.Key, &m)
		if t.last, err = sight(archivedState{address: m.Server, id: m.ServerID, time: m.Ended}, m.State, err); t.last != nil || err != nil {
			break
		}
	}
	return t, segments, err
}

// maxOwnReads bounds the search for a server's segment. Only a merge, damage or a reused server_id needs a second read.
const maxOwnReads = 16

func findOwn(ctx context.Context, a backup.Archive, segments []store.Object, address string, id uint32) (*archivedState, error) {
	segments = slices.DeleteFunc(segments, func(o store.Object) bool { return !logname.By(path.Base(path.Dir(o.Key)), id) })
	for _, o := range segments[:min(len(segments), maxOwnReads)] {
		own, err := sightSegment(ctx, a, o.Key)
		if err != nil || own != nil && own.address == address {
			return own, err
		}
	}
	return nil, nil
}

func sightSegment(ctx context.Context, a backup.Archive, manifest string) (*archivedState, error) {
	var s backup.Segment
	err := store.GetJSON(ctx, a.Store, manifest, &s)
	return sight(archivedState{address: s.Server, id: s.ServerID, time: s.Archived, log: s.Log}, s.After, err)
}

// sight adds the GTID state of a stored object to s. err is the result of reading that object. A missing or damaged object
// proves nothing about the archive's owner, and gives nil.
func sight(s archivedState, state string, err error) (*archivedState, error) {
	if err != nil && !history.Damaged(err) {
		return nil, err
	}
	parsed, bad := gtid.ParseState(state)
	if err != nil || bad != nil || s.address == "" {
		return nil, nil
	}
	s.state = parsed
	return &s, nil
}

// manifests lists a directory's manifests, newest first.
func manifests(ctx context.Context, a backup.Archive, dir string) ([]store.Object, error) {
	objects, err := a.Store.List(ctx, key(a, dir))
	objects = slices.DeleteFunc(objects, func(o store.Object) bool { return !strings.HasSuffix(o.Key, ".json") })
	slices.Reverse(objects) // S3 has whole seconds, and the keys rise within a file
	slices.SortStableFunc(objects, func(a, b store.Object) int { return b.Modified.Compare(a.Modified) })
	return objects, err
}
