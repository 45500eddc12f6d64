package atrest

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha512"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
)

const (
	plainMagic  = "\xfebin"
	mysqlMagic  = "\xfdbin"
	mysqlHeader = 512
)

var le = binary.LittleEndian

// Log is an open binary log or relay log, encrypted or not. Its offsets are the server's positions. It is safe for concurrent use.
type Log struct {
	file    *os.File
	skipped int64        // MySQL's header
	whole   cipher.Block // MySQL's
	counter [aes.BlockSize]byte
	events  *eventCipher // MariaDB's
}

// Open opens a log for Events. It leaves damage to the reader of the events. An error about the key wraps ErrKey.
func Open(path string, find Finder) (*Log, error) {
	l, err := OpenBytes(path, find)
	if err != nil || l.events == nil {
		return l, err
	}
	if err := l.events.unlock(l, find); err != nil {
		return nil, errors.Join(fmt.Errorf("%s is encrypted (encrypt_binlog), and %w", path, err), l.Close())
	}
	return l, nil
}

// OpenBytes opens a log only for ReadAt, which needs no key on MariaDB.
func OpenBytes(path string, find Finder) (*Log, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	l, head := &Log{file: file}, make([]byte, 2*mysqlHeader)
	switch n, err := file.ReadAt(head, 0); {
	case err != nil && err != io.EOF:
		return nil, errors.Join(err, file.Close())
	case string(head[:len(mysqlMagic)]) != mysqlMagic:
		l.events = eventCipherOf(head[:n])
	case n < mysqlHeader+len(plainMagic): // a crash has left no event
		l.skipped = mysqlHeader
	default:
		if err := l.unlock(head, find); err != nil {
			return nil, errors.Join(fmt.Errorf("%s is encrypted (binlog_encryption), and %w", path, err), file.Close())
		}
	}
	return l, nil
}

// unlock derives the key of a MySQL log from its header.
func (l *Log) unlock(head []byte, find Finder) error {
	const nameAt, passwordSize = 7, 32
	name, rest := head[nameAt:][:head[nameAt-1]], head[nameAt:][head[nameAt-1]:]
	if head[4] != 1 || head[5] != 1 || rest[0] != 2 || rest[1+passwordSize] != 3 {
		return fmt.Errorf("%w: the file's header has an unknown format", ErrKey)
	}
	password, iv := rest[1:][:passwordSize], rest[2+passwordSize:][:aes.BlockSize]
	source, err := find.source()
	if err != nil {
		return err
	}
	ring, err := source.Keyring()
	if err != nil {
		return err
	}
	master, err := aes.NewCipher(ring.secret(string(name)))
	if err != nil {
		return fmt.Errorf("%w: %s lacks the key %q", ErrKey, source.File, name)
	}
	cipher.NewCBCDecrypter(master, iv).CryptBlocks(password, password)
	derived := sha512.Sum512(password)
	l.whole, _ = aes.NewCipher(derived[:32]) // the size is valid
	l.skipped, l.counter = mysqlHeader, [aes.BlockSize]byte(derived[32:])
	magic := head[mysqlHeader:][:len(plainMagic)]
	l.decrypt(magic, 0)
	if string(magic) != plainMagic {
		return fmt.Errorf("%w: the key %q of %s does not fit", ErrKey, name, source.File)
	}
	return nil
}

func (l *Log) decrypt(p []byte, offset int64) {
	counter, before := l.counter, make([]byte, offset%aes.BlockSize)
	binary.BigEndian.PutUint64(counter[8:], uint64(offset/aes.BlockSize))
	stream := cipher.NewCTR(l.whole, counter[:])
	stream.XORKeyStream(before, before)
	stream.XORKeyStream(p, p)
}

// ReadAt reads plain bytes, unless EventsEncrypted.
func (l *Log) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, io.ErrUnexpectedEOF
	}
	n, err := l.file.ReadAt(p, offset+l.skipped)
	if l.whole != nil {
		l.decrypt(p[:n], offset)
	}
	return n, err
}

// Events returns the plain bytes between two offsets. from is 0 or the start of an event.
func (l *Log) Events(from, to int64) io.Reader {
	if l.events != nil {
		return l.events.section(l, from, to)
	}
	return io.NewSectionReader(l, from, to-from)
}

// All returns the whole plain log.
func (l *Log) All() io.Reader { return l.Events(0, math.MaxInt64) }

// Tail returns the last n bytes as ReadAt does.
func (l *Log) Tail(n int64) ([]byte, error) {
	info, err := l.Stat()
	if err != nil {
		return nil, err
	}
	tail := make([]byte, n)
	if _, err := l.ReadAt(tail, l.End(info)-n); err != nil {
		return nil, fmt.Errorf("read the end of %s: %w", l.Name(), err)
	}
	return tail, nil
}

// End returns the log's last offset when its file was as info describes.
func (l *Log) End(info os.FileInfo) int64 { return max(0, info.Size()-l.skipped) }

// Encrypted reports whether the server has encrypted the file.
func (l *Log) Encrypted() bool { return l.skipped > 0 || l.events != nil }

// EventsEncrypted reports whether ReadAt shows only the format description and the other events' sizes.
func (l *Log) EventsEncrypted() bool { return l.events != nil }

// Name returns the file's path.
func (l *Log) Name() string { return l.file.Name() }

// Stat describes the file.
func (l *Log) Stat() (os.FileInfo, error) { return l.file.Stat() }

// Close fails all later reads.
func (l *Log) Close() error { return l.file.Close() }
