package proxysecrets

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/wire"
)

func TestAProxyFetchesOnceAndStartsWithoutKeepers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, calls, silent := t.TempDir(), 0, false
		start := func() *Files {
			return &Files{DataDir: dir, ReadFile: os.ReadFile, Log: hclog.NewNullLogger(),
				Keepers: func(ctx context.Context, _ string, _ wire.Meta, _ []byte) (*wire.Response, error) {
					calls++
					if silent {
						<-ctx.Done()
						return nil, ctx.Err()
					}
					return &wire.Response{Data: []byte(`{"value":"pw"}`)}, nil
				}}
		}
		f := start()
		read := func(name string, works bool, wantCalls int) {
			t.Helper()
			// A proxy takes a second password that does not exist for none, so a failed fetch must not look like that.
			if got, err := f.Read(prefix + name); (string(got) == "pw\n") != works || (err == nil) != works || errors.Is(err, fs.ErrNotExist) || calls != wantCalls {
				t.Errorf("%s: %q, %v after %d calls", name, got, err, calls)
			}
		}
		read("a", true, 1)
		read("old", true, 2)
		if info, err := os.Stat(filepath.Join(dir, folder, "a")); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the file: %v, %v", info, err)
		}
		f, silent = start(), true
		read("a", true, 2)
		read("b", false, 3)
		read("c", false, 3)
		time.Sleep(pruneEvery)
		read("a", true, 3)
		read("old", false, 4)
	})
}
