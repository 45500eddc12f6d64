package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/transport/durable"
)

const (
	markMagic = "ZWALEND1"
	markSize  = len(markMagic) + 8 + 8 + 4
)

// walMark is a file that names a WAL's last entry; doc.go has the layout. It is
// written after each durable append, but not synced. The mark survives a killed
// process. After a power cut it may be older than the log, but never newer.
type walMark struct {
	file        *os.File
	index, term uint64
}

// openMark reads the existing mark, or creates the mark if fresh is set.
func openMark(dir string, fresh, readOnly bool) (*walMark, error) {
	flag := os.O_RDWR
	switch {
	case readOnly:
		flag = os.O_RDONLY
	case fresh:
		flag |= os.O_CREATE | os.O_TRUNC
	}
	file, err := os.OpenFile(filepath.Join(dir, markFile), flag, 0o600)
	if err != nil {
		return nil, err
	}
	m := &walMark{file: file}
	if fresh {
		err = errors.Join(m.set(0, 0), m.sync(), durable.SyncDir(dir))
	} else {
		err = m.read()
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return m, nil
}

func (m *walMark) read() error {
	buf := make([]byte, markSize+1)
	n, _ := m.file.ReadAt(buf, 0) // n reveals a short read
	body := buf[:markSize-4]
	if n != markSize || string(body[:len(markMagic)]) != markMagic || binary.BigEndian.Uint32(buf[len(body):]) != crc32.Checksum(body, castagnoli) {
		return fmt.Errorf("%s: %w", markFile, errSeal)
	}
	m.index, m.term = binary.BigEndian.Uint64(body[len(markMagic):]), binary.BigEndian.Uint64(body[len(markMagic)+8:])
	return nil
}

// set moves the mark. It does not wrap its error, so that the guard never
// retries entries that are already stored.
func (m *walMark) set(index, term uint64) error {
	buf := make([]byte, 0, markSize)
	buf = append(buf, markMagic...)
	buf = binary.BigEndian.AppendUint64(buf, index)
	buf = binary.BigEndian.AppendUint64(buf, term)
	buf = binary.BigEndian.AppendUint32(buf, crc32.Checksum(buf, castagnoli))
	if _, err := m.file.WriteAt(buf, 0); err != nil {
		return fmt.Errorf("mark the end of the log: %v", err)
	}
	m.index, m.term = index, term
	return nil
}

func (m *walMark) sync() error {
	if noSync {
		return nil
	}
	if err := m.file.Sync(); err != nil {
		return fmt.Errorf("mark the end of the log: %w", err)
	}
	return nil
}
