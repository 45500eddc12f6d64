package binlogcut

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
)

// A tail lies inside its log, and has nothing that the primary has.
func FuzzFindTail(f *testing.F) {
	seed, err := os.ReadFile("../../backup/binlog/testdata/mysql.bin")
	if err != nil {
		f.Fatal(err)
	}
	const inUseFlagAt = 4 + 17
	seed[inUseFlagAt] |= 1
	for shared := 500; shared < len(seed); shared += 500 {
		f.Add(seed[:min(shared+500, len(seed))], uint16(shared))
	}
	f.Fuzz(func(t *testing.T, data []byte, shared uint16) {
		sets, _ := binlog.ReadSets(bytes.NewReader(seed[:min(int(shared), len(seed))])) // an error leaves the primary with nothing
		primary, path := sets.Before.Union(sets.Own), filepath.Join(t.TempDir(), "log")
		must(t, os.WriteFile(path, data, 0o600))
		log, err := atrest.Open(path, nil)
		if err != nil {
			return
		}
		defer log.Close()
		found, err := findTail(log, int64(len(data)), primary)
		if err != nil || found.gtids.Empty() {
			return
		}
		inside := int64(len(found.header)) <= found.from && found.from < found.to && found.to <= int64(len(data))
		if !inside || !found.gtids.Intersect(primary).Empty() {
			t.Errorf("%s from %d to %d of %d bytes, and the primary has %s", found.gtids, found.from, found.to, len(data), primary)
		}
	})
}
