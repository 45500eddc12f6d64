package rolestate

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/transport/binlogevent"
)

// A Stop event has only a header, and a checksum if the server writes those.
const longestStopLen = binlogevent.HeaderSize + crc32.Size

// relayFiles returns the paths of the files base.NUMBER, oldest first.
func relayFiles(base string) ([]string, error) {
	dir := filepath.Dir(base)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, entry := range entries {
		suffix, ours := strings.CutPrefix(entry.Name(), filepath.Base(base)+".")
		if _, err := strconv.ParseUint(suffix, 10, 64); ours && err == nil {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	slices.SortStableFunc(paths, func(a, b string) int { return cmp.Compare(len(a), len(b)) }) // the numbers outgrow their six digits
	return paths, nil
}

// syncRelayLog syncs the files base.NUMBER, and returns the newest.
func syncRelayLog(base string) (newest string, err error) {
	files, err := relayFiles(base)
	if err != nil {
		return "", fmt.Errorf("sync the relay log: %w", err)
	}
	if len(files) == 0 {
		return "", fmt.Errorf("sync the relay log %s: %w", base, os.ErrNotExist)
	}
	for _, path := range files {
		if err := syncFile(path); err != nil {
			return "", fmt.Errorf("sync the relay log: %w", err)
		}
	}
	return files[len(files)-1], nil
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
