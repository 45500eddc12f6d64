package child

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
)

func TestHostOptions(t *testing.T) {
	program := filepath.Join(t.TempDir(), "mysqld")
	script := "#!/bin/sh\necho 'mysqld would have been started with the following arguments:'\n" +
		"echo '--datadir=/srv/my data --skip-name-resolve --loose-innodb-page-size=8k --innodb_page_size=4k '\n"
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	got, err := HostOptions(t.Context(), "mysqld", program)
	if want := map[string]string{"datadir": "/srv/my data", "innodb_page_size": "4k"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}
