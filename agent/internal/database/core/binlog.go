package core

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/transport/binlogevent"
)

// Role selects the side of replication that Binlog or Preflight examines.
type Role string

// The roles, as the protocol spells them.
const (
	RoleMaster Role = "master"
	RoleSlave  Role = "slave"
)

// Binlog is a position. For RoleMaster it is the end of the server's binary log. For RoleSlave it is the executed
// position in the source's binary log. Decide by the GTIDs: a replica advances File and Position a moment later.
type Binlog struct {
	File     string `json:"file"`
	Position uint64 `json:"position"` // bytes

	GTIDBinlogPos   string `json:"gtidBinlogPos,omitempty"`
	GTIDBinlogState string `json:"gtidBinlogState,omitempty"`
	GTIDSlavePos    string `json:"gtidSlavePos,omitempty"`
	GTIDIOPos       string `json:"gtidIoPos,omitempty"`
}

// EndsWithStop looks for a shutdown's event, which is only a header and perhaps a checksum. MariaDB never encrypts its length.
func EndsWithStop(path string, keys atrest.Finder) (bool, error) {
	const header, checksum = binlogevent.HeaderSize, crc32.Size
	f, err := atrest.OpenBytes(path, keys)
	if err != nil {
		return false, err
	}
	defer f.Close()
	tail, err := f.Tail(header + checksum)
	if err != nil {
		return false, err
	}
	return binlogevent.HeaderOf(tail).Size == header+checksum || binlogevent.HeaderOf(tail[checksum:]).Size == header, nil
}

// RotatedInto reports whether a binary log began with a rotation. An unreadable file counts as a server's start.
func RotatedInto(path string, keys atrest.Finder) bool {
	started, err := serverStartIn(path, keys)
	return err == nil && started == 0
}

// serverStartIn returns when a starting server created a binary log, in unix seconds, or 0 if a rotation created it.
func serverStartIn(path string, keys atrest.Finder) (int64, error) {
	const createdAt = 4 + binlogevent.HeaderSize + 2 + 50 // in the format description; only a start sets this time
	f, err := atrest.OpenBytes(path, keys)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var created [4]byte
	_, err = f.ReadAt(created[:], createdAt)
	return int64(binary.LittleEndian.Uint32(created[:])), err
}

// Binary log file sizes, in bytes, above which the log is rotated.
//
// MariaDB 10.11 has no GTID index, so a source scans the current file, up to a GiB, for each connecting replica. A new
// primary's first commit waits for that scan: about 50 ms after 75,000 small transactions.
const (
	// RotateAhead applies while a candidate still replicates, at no cost to clients.
	RotateAhead = 256 << 10
	// RotateNow applies during a promotion, when clients wait a few ms for the new file.
	RotateNow = 8 << 20
)
