package rolestate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTornUnsyncedFileNeedsNoOperator(t *testing.T) {
	path := filepath.Join(t.TempDir(), "redo.json")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := ReadUnsynced(path, new(int)); err == nil || !strings.HasSuffix(err.Error(), "starts afresh") {
		t.Errorf("the first reading: %v", err)
	}
	if err := ReadUnsynced(path, new(int)); err != nil {
		t.Errorf("the second reading: %v", err)
	}
}
