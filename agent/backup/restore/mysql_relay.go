package restore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
)

// withheld ends the name of the whole relay log while the server must not see it.
const withheld = ".withheld"

// withhold leaves only the header under a relay log's name, until release.
//
// When MySQL 8.4 first opens its relay logs, it cuts the last one at a repeated Xid, which it takes for damage.
// Xids are unique only within one server process, and this file joins the logs of several.
func withhold(path string) error {
	header, err := relayHeader(path)
	if err != nil {
		return fmt.Errorf("read the header of %s: %w", path, err)
	}
	if err := os.Rename(path, path+withheld); err != nil {
		return err
	}
	return os.WriteFile(path, header, 0o600)
}

// release brings the transactions back. Call it after CHANGE REPLICATION SOURCE, and before the applier starts.
func release(path string) error { return os.Rename(path+withheld, path) }

// relayHeader reads the magic number, the format description and the Previous-GTIDs event.
func relayHeader(path string) ([]byte, error) {
	const magic, events, throughSize = 4, 2, 13 // an event's bytes 9 to 12 are its size
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var header bytes.Buffer
	if _, err := io.CopyN(&header, f, magic); err != nil {
		return nil, err
	}
	for range events {
		if _, err := io.CopyN(&header, f, throughSize); err != nil {
			return nil, err
		}
		size := binary.LittleEndian.Uint32(header.Bytes()[header.Len()-4:])
		if _, err := io.CopyN(&header, f, int64(size)-throughSize); err != nil {
			return nil, err
		}
	}
	return header.Bytes(), nil
}
