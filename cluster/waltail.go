package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// raft-wal's layout of a segment: a header, then frames that begin with
//
//	u8 kind | 3 bytes | u32 length, or the checksum in a commit
//
// and are filled up to 8 bytes. A commit's checksum (CRC-32C) is of all since the
// commit before it. Numbers are little-endian.
const (
	segmentHeader = 32
	frameHeader   = 8
)

// walTail describes the last segment's batches, up to the first incomplete one.
type walTail struct {
	entries uint64
	end     int64  // bytes
	index   uint64 // offset of the entry table; 0 until the segment is full
	rest    bool   // nonzero bytes follow end
}

// readTail reads a segment. A file that is not there is an empty one.
func readTail(path string) (walTail, error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return walTail{}, err
	}
	return parseTail(data), nil
}

func parseTail(data []byte) (t walTail) {
	now := walTail{end: segmentHeader}
	for now.end+frameHeader <= int64(len(data)) {
		kind, n := data[now.end], binary.LittleEndian.Uint32(data[now.end+4:])
		size := int64(0)
		switch kind {
		case segment.FrameEntry:
			now.entries, size = now.entries+1, int64(n)
		case segment.FrameIndex:
			now.index, size = uint64(now.end)+frameHeader, int64(n)
		case segment.FrameCommit:
			if crc32.Checksum(data[t.end:now.end], castagnoli) != n && !noSums {
				return t.behind(data)
			}
		default:
			return t.behind(data)
		}
		now.end += frameHeader + (size+frameHeader-1)/frameHeader*frameHeader
		if kind == segment.FrameCommit {
			t = now
		}
	}
	return t.behind(data)
}

// behind checks for data after the last complete batch.
func (t walTail) behind(data []byte) walTail {
	rest := data[t.end:]
	t.rest = bytes.Count(rest, []byte{0}) != len(rest)
	return t
}

// mendTail zeroes the remains of a torn append. raft-wal v0.4.2 leaves them,
// and bytes that later appends do not cover could pass for entries.
func mendTail(path string, t walTail) error {
	if !t.rest {
		return nil
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err == nil {
		err = errors.Join(file.Truncate(t.end), file.Truncate(info.Size()), file.Sync())
	}
	return errors.Join(err, file.Close())
}

// finishSeal seals a full segment that a crash left unsealed in the list.
// raft-wal v0.4.2 would otherwise refuse every append.
func finishSeal(state *types.PersistentState, t walTail) {
	full := &state.Segments[len(state.Segments)-1]
	now := time.Now()
	full.SealTime, full.MaxIndex, full.IndexStart = now, full.BaseIndex+t.entries-1, t.index
	state.Segments = append(state.Segments, types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: full.MaxIndex + 1, MinIndex: full.MaxIndex + 1,
		Codec: full.Codec, CreateTime: now, SizeLimit: full.SizeLimit,
	})
	state.NextSegmentID++
}

func segmentPath(dir string, s types.SegmentInfo) string {
	return filepath.Join(dir, walDir, segment.FileName(s))
}

// ends returns the segments' first and last index; last is below first if they
// are empty. tail describes the last segment.
func ends(state types.PersistentState, tail walTail) (first, last uint64, err error) {
	n := len(state.Segments)
	if n == 0 {
		return 1, 0, nil
	}
	for i, s := range state.Segments {
		sealed := !s.SealTime.IsZero()
		isTail := i == n-1
		startFits := s.BaseIndex != 0 && s.MinIndex >= s.BaseIndex
		endFits := !sealed // only the tail is open
		if !isTail {
			endFits = sealed && s.MaxIndex >= s.MinIndex && state.Segments[i+1].BaseIndex == s.MaxIndex+1
		}
		if !startFits || !endFits {
			return 0, 0, fmt.Errorf("segment %d of %d (entries %d to %d) does not fit the others", i+1, n, s.MinIndex, s.MaxIndex)
		}
	}
	return state.Segments[0].MinIndex, state.Segments[n-1].BaseIndex + tail.entries - 1, nil
}
