package rolestate

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/transport/binlogevent"
)

// A Stop event has only a header, and a checksum if the server writes those.
const longestStopLen = binlogevent.HeaderSize + crc32.Size

// syncRelayLog syncs the files base.NUMBER, and returns the newest.
func syncRelayLog(base string) (newest string, err error) {
	dir := filepath.Dir(base)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", fmt.Errorf("sync the relay log: %w", err)
	}
	var highest uint64
	for _, entry := range entries {
		suffix, ours := strings.CutPrefix(entry.Name(), filepath.Base(base)+".")
		number, err := strconv.ParseUint(suffix, 10, 64)
		if !ours || err != nil {
			continue
		}
		path := filepath.Join(dir, entry.Name())
		if err := syncFile(path); err != nil {
			return "", fmt.Errorf("sync the relay log: %w", err)
		}
		if number > highest {
			highest, newest = number, path
		}
	}
	if newest == "" {
		return "", fmt.Errorf("sync the relay log %s: %w", base, os.ErrNotExist)
	}
	return newest, nil
}

// syncFile syncs a file if it exists. The server deletes a relay log's file when it has applied it.
func syncFile(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// closedByShutdown returns nil if a relay log's file ends with the Stop event that the server writes in its shutdown. That
// process received nothing afterwards, and a later one receives nothing until an agent starts its replication.
func closedByShutdown(path, keyring string) error {
	if path == "" {
		return errors.New("its agent noted no stop")
	}
	f, err := atrest.OpenBytes(path, atrest.Source{File: keyring}.Find)
	if err != nil {
		return err
	}
	defer f.Close()
	tail, err := f.Tail(longestStopLen)
	if err != nil {
		return err
	}
	for _, event := range [][]byte{tail, tail[crc32.Size:]} {
		// MariaDB encrypts the type, but no other event is so short.
		if h := binlogevent.HeaderOf(event); (h.Type == binlogevent.Stop || f.EventsEncrypted()) && int(h.Size) == len(event) {
			return nil
		}
	}
	return fmt.Errorf("%s does not end with a Stop event", path)
}
