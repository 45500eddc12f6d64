package fsm

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
)

// Several clients' commands can share one entry, and so one log write:
//
//	u8 format (2) | u16 n (2 or more) | n × (u32 length | entry of format 1)
//
// Integers are little-endian. The commands apply in order, in one transaction and under one index.
// Only commands on distinct sections or tunnel clients share an entry (Rows), so a key and an index
// identify one write.
const (
	sharedFormat = 2
	sharedHeader = 3
	sharedLength = 4
	// MaxShared is how many commands one entry carries at most.
	MaxShared = 4096
)

// sharer is a command that may share an entry. It must refuse before its first write, because the
// transaction is shared.
type sharer interface {
	Command
	rows(dst []uint64) []uint64
}

// Rows appends a hash of each of the command's rows to dst. Commands with a common hash must
// not share an entry. Rows reports false for a command that never shares.
func Rows(dst []uint64, c Command) ([]uint64, bool) {
	s, ok := c.(sharer)
	if !ok {
		return dst, false
	}
	return s.rows(dst), true
}

// rowHash is the hash of a section's keys.
func rowHash(id, section string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(id))
	h.Write([]byte{0})
	h.Write([]byte(section))
	return h.Sum64()
}

// SharedSize returns the size that Join gives n entries with the given total of bytes.
func SharedSize(n, bytes int) int {
	if n == 1 {
		return bytes
	}
	return sharedHeader + n*sharedLength + bytes
}

// Join combines results of Encode into one entry. The caller keeps within MaxShared and, by
// SharedSize, MaxEntry. A single entry is returned unchanged.
func Join(entries [][]byte) []byte {
	if len(entries) == 1 {
		return entries[0]
	}
	size := 0
	for _, e := range entries {
		size += len(e)
	}
	dst := make([]byte, 0, SharedSize(len(entries), size))
	dst = append(dst, sharedFormat)
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(entries)))
	for _, e := range entries {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(e)))
		dst = append(dst, e...)
	}
	return dst
}

// Split reverses Join. It returns slices of entry for Decode.
func Split(entry []byte) ([][]byte, error) {
	if len(entry) == 0 || entry[0] != sharedFormat {
		return [][]byte{entry}, nil
	}
	if len(entry) < sharedHeader {
		return nil, fmt.Errorf("%w: %d bytes", ErrCorrupt, len(entry))
	}
	n, rest := int(binary.LittleEndian.Uint16(entry[1:])), entry[sharedHeader:]
	if n < 2 || n > MaxShared || n*(sharedLength+entryHeaderSize) > len(rest) {
		return nil, fmt.Errorf("%w: %d commands in %d bytes", ErrCorrupt, n, len(entry))
	}
	parts := make([][]byte, 0, n)
	for range n {
		if len(rest) < sharedLength {
			return nil, fmt.Errorf("%w: it ends within a command", ErrCorrupt)
		}
		size := binary.LittleEndian.Uint32(rest)
		if rest = rest[sharedLength:]; uint64(size) > uint64(len(rest)) {
			return nil, fmt.Errorf("%w: it ends within a command", ErrCorrupt)
		}
		parts, rest = append(parts, rest[:size:size]), rest[size:]
	}
	if len(rest) != 0 {
		return nil, fmt.Errorf("%w: %d bytes behind the last command", ErrCorrupt, len(rest))
	}
	return parts, nil
}
