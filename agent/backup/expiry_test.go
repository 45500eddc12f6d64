package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestExpiredFiles(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for i, hours := range []time.Duration{9, 5, 9, 2} {
		path, written := filepath.Join(dir, fmt.Sprint(i)), time.Now().Add(-hours*time.Hour)
		if err := errors.Join(os.WriteFile(path, make([]byte, 100), 0o600), os.Chtimes(path, written, written)); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	for limits, want := range map[mysql.BinlogExpiry]int{
		{}: 0, {Age: 10 * time.Hour}: 0, {Age: 6 * time.Hour}: 1, {Age: time.Hour}: 3,
		{Bytes: 400}: 0, {Bytes: 250}: 2, {Bytes: 1}: 3, {Age: 6 * time.Hour, Bytes: 250}: 3,
	} {
		if got := expiredFiles(paths, limits); got != want {
			t.Errorf("%+v: %d files, want %d", limits, got, want)
		}
	}
	if got := expiredFiles(slices.Insert(paths, 1, dir+"/missing"), mysql.BinlogExpiry{Age: time.Hour}); got != 1 {
		t.Errorf("%d files have expired, although the second is unreadable", got)
	}
}
