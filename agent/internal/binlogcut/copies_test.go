package binlogcut

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Only copies of transactions that were rolled back are ever deleted.
func TestCopiesAreBounded(t *testing.T) {
	dir := t.TempDir()
	path := func(i int) string { return filepath.Join(dir, fmt.Sprintf("cut-%03d", i)) }
	left := func(count, second int) {
		t.Helper()
		names, err := filepath.Glob(filepath.Join(dir, "*"))
		if err != nil || len(names) != count || names[0] != path(0) || names[1] != path(second) {
			t.Fatalf("the copies are %q, %v", names, err)
		}
	}
	const last = maxCopies + 2
	for i := range last + 1 {
		must(t, saveCopy(path(i), "", "log", strings.NewReader("events"), 6))
		if i > 0 {
			must(t, retire(path(i)))
		}
	}
	left(1+maxCopies, 3)
	must(t, os.Truncate(filepath.Join(path(last), "log"), maxBytes))
	must(t, retire(path(last)))
	if err := saveCopy(path(last+1), "", "log", nil, maxBytes+1); !errors.Is(err, errNoRoom) {
		t.Errorf("a copy above the bound: %v", err)
	}
	left(2, last)
}
