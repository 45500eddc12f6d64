package mysqld

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
)

// The header of a page that InnoDB has compressed with COMPRESSION=. Numbers are big-endian.
const (
	pageHeader = 38
	pageTypeAt = 24
	pageSizeAt = 30 // before the compression, without the header

	compressedPage          = 14
	compressedEncryptedPage = 16

	fileBlock = 4096
)

// writeSparse fills a new file, and leaves a hole for the unused end of each compressed page, as InnoDB does. The pages
// themselves tell where, so a backup of any release gets its holes. Other zeros are written, because they are space that the
// server has reserved. The buffer's size is a multiple of fileBlock.
func writeSparse(f *os.File, from io.Reader, size int64, buffer []byte) error {
	var zeros [fileBlock]byte
	var compressedEnd int64
	for at := int64(0); at < size; at += int64(len(buffer)) {
		buffer = buffer[:min(int64(len(buffer)), size-at)]
		if _, err := io.ReadFull(from, buffer); err != nil {
			return err
		}
		done := 0
		for i := 0; i+fileBlock <= len(buffer); i += fileBlock {
			switch block, offset := buffer[i:][:fileBlock], at+int64(i); {
			case offset >= compressedEnd:
				compressedEnd = offset + compressedSize(block)
			case bytes.Equal(block, zeros[:]):
				if _, err := f.WriteAt(buffer[done:i], at+int64(done)); err != nil {
					return err
				}
				done = i + fileBlock
			}
		}
		if _, err := f.WriteAt(buffer[done:], at+int64(done)); err != nil {
			return err
		}
	}
	return f.Truncate(size)
}

// compressedSize returns the room that a compressed page has in its file, or 0 if block begins no such page.
func compressedSize(block []byte) int64 {
	kind, size := binary.BigEndian.Uint16(block[pageTypeAt:]), int64(binary.BigEndian.Uint16(block[pageSizeAt:]))+pageHeader
	if kind != compressedPage && kind != compressedEncryptedPage || size%fileBlock != 0 {
		return 0
	}
	return size
}
