package tablelist

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

const maxText = 64 << 20 // bytes of a list before compression

var (
	special = regexp.MustCompile(`\W+`)
	encoded = regexp.MustCompile(`@(?:[0-9a-f]{4}|..)`) // one character in a file's name
)

// List is a set of databases and tables.
type List map[string]bool

func line(database, table string) string {
	return special.ReplaceAllString(database, "?") + "/" + special.ReplaceAllString(table, "?")
}

// system reports whether a database is the server's own. No list has those.
func system(database string) bool {
	return slices.Contains([]string{"mysql", "sys", "performance_schema", "information_schema"}, database)
}

// Add takes a table with its database, or without a table the database alone.
func (l List) Add(database, table string) {
	if !system(database) {
		l[line(database, "")], l[line(database, table)] = true, true
	}
}

// AddFiles takes the names in a MariaDB data directory. The agent's account sees no user's table.
func (l List) AddFiles(dataDir string) error {
	decode := func(file string) string { return encoded.ReplaceAllString(strings.TrimSuffix(file, "@@@"), "?") } // @@@ follows a name such as con
	databases, err := os.ReadDir(dataDir)
	for _, database := range databases {
		if strings.ContainsAny(database.Name(), ".+#") || !database.IsDir() && database.Type() != fs.ModeSymlink {
			continue
		}
		files, err := os.ReadDir(filepath.Join(dataDir, database.Name()))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			continue
		} else if err != nil {
			return err
		}
		l.Add(decode(database.Name()), "")
		for _, file := range files {
			if table, ok := strings.CutSuffix(file.Name(), ".frm"); ok {
				l.Add(decode(database.Name()), decode(table))
			}
		}
	}
	return err
}

// Pack returns the stored form.
func (l List) Pack() []byte {
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	_, _ = io.WriteString(w, strings.Join(slices.Sorted(maps.Keys(l)), "\n")) // a buffer never fails
	_ = w.Close()
	return packed.Bytes()
}

// Unpack reads the stored form.
func Unpack(packed []byte) (List, error) {
	r, err := zlib.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(r, maxText))
	if len(text) == maxText {
		return nil, fmt.Errorf("the list has more than %d MiB", maxText>>20)
	}
	l := List{}
	for name := range strings.FieldsSeq(string(text)) {
		l[name] = true
	}
	return l, err
}
