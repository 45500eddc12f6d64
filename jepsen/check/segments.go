package check

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// Files of the WAL log store.
const (
	walDir        = "wal"
	segmentHeader = 32
	frameHeader   = 8
)

// segments is the log in a keeper's WAL, by index.
type segments struct {
	logReader
	entries map[uint64]raft.Log
}

// readSegments loads the WAL's entries, and takes the log's range from them.
func (s *sealedLog) readSegments(dataDir string) error {
	var state types.PersistentState
	if err := json.Unmarshal(s.list, &state); err != nil {
		return fmt.Errorf("%w: %w", errManifest, err)
	}
	log := segments{logReader: s.logReader, entries: make(map[uint64]raft.Log)}
	last := uint64(0)
	for i, info := range state.Segments {
		if i == 0 {
			s.first = info.MinIndex
		}
		data, err := os.ReadFile(filepath.Join(dataDir, walDir, segment.FileName(info)))
		if err != nil && !(errors.Is(err, fs.ErrNotExist) && info.SealTime.IsZero()) { // an unwritten segment may have no file
			return err
		}
		count, err := log.add(data, info)
		if err != nil {
			return fmt.Errorf("%s: %w", segment.FileName(info), err)
		}
		last = info.BaseIndex + count - 1
		if !info.SealTime.IsZero() {
			last = info.MaxIndex
		}
	}
	if last >= s.first && last > 0 {
		s.last = last
	} else if s.first > s.last+1 {
		s.first = s.last + 1
	}
	s.logReader = log
	return nil
}

// add takes the entries of a segment up to its last commit, and counts them.
func (s segments) add(data []byte, info types.SegmentInfo) (uint64, error) {
	var batch []raft.Log
	count := uint64(0)
	for at := segmentHeader; at+frameHeader <= len(data); {
		kind, size := data[at], 0
		if kind != segment.FrameCommit {
			size = int(binary.LittleEndian.Uint32(data[at+4:]))
		}
		if at += frameHeader; kind == segment.FrameInvalid || kind > segment.FrameCommit || size > len(data)-at {
			break
		}
		switch kind {
		case segment.FrameEntry:
			var e raft.Log
			if err := new(wal.BinaryCodec).Decode(data[at:at+size], &e); err != nil {
				return 0, fmt.Errorf("at %d: %w", at, err)
			}
			batch = append(batch, e)
		case segment.FrameCommit:
			for _, e := range batch {
				if index := info.BaseIndex + count; index >= info.MinIndex && (info.SealTime.IsZero() || index <= info.MaxIndex) {
					s.entries[index] = e
				}
				count++
			}
			batch = nil
		}
		at += (size + frameHeader - 1) / frameHeader * frameHeader
	}
	return count, nil
}

// GetLog is an entry with its checksum.
func (s segments) GetLog(index uint64, log *raft.Log) error {
	e, ok := s.entries[index]
	if !ok {
		return raft.ErrLogNotFound
	}
	*log = e
	return nil
}
