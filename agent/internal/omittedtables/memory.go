package omittedtables

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/fileowner"
)

// MemoryTable is a MEMORY table of MySQL. Its only file is its definition, which CLONE leaves out.
type MemoryTable struct {
	File     string `json:"file"` // below the data directory
	Database string `json:"database"`
	Name     string `json:"name"`
}

// Names returns each table as "database.table".
func Names(tables []MemoryTable) (names []string) {
	for _, t := range tables {
		names = append(names, t.Database+"."+t.Name)
	}
	return names
}

// Mark gives each table of a copy a short definition file, so that OtherEngines finds the table there too. The server does not
// read that file, and deletes it with the table or the database.
func Mark(dataDir string, tables []MemoryTable) error {
	root, err := os.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer root.Close()
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	uid, gid := fileowner.Of(info)
	for _, t := range tables {
		if err := t.mark(root, uid, gid); err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("note the MEMORY table %s.%s in the copy: %w", t.Database, t.Name, err)
		}
	}
	return nil
}

func (t MemoryTable) mark(root *os.Root, uid, gid int) error {
	if fits, _ := path.Match("[^.]*/*.sdi", t.File); !fits {
		return fmt.Errorf("%.200q is no table's definition", t.File)
	}
	if err := root.MkdirAll(path.Dir(t.File), 0o750); err != nil { // CLONE makes no directory without a tablespace
		return err
	}
	f, err := root.OpenFile(t.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return err
	}
	var sdi sdiFile
	sdi.Table.Database, sdi.Table.Name, sdi.Table.Engine = t.Database, t.Name, "MEMORY"
	if os.Geteuid() == 0 {
		err = errors.Join(f.Chown(uid, gid), root.Lchown(path.Dir(t.File), uid, gid))
	}
	return errors.Join(err, json.NewEncoder(f).Encode(sdi), f.Sync(), f.Close())
}

// Lacking says what a copy with these tables lacks, or returns "".
func (t Tables) Lacking() string {
	var lacks []string
	if len(t.Memory) > 0 {
		lacks = append(lacks, "the rows of MEMORY tables ("+List(t.Memory)+"), which only a replica of a writable primary gets afterwards")
	}
	if len(t.Archive) > 0 {
		lacks = append(lacks, "rows that ARCHIVE tables ("+List(t.Archive)+") may have got during the copy")
	}
	if len(t.Foreign) > 0 {
		lacks = append(lacks, "the rows of tables whose engine mariadb-backup does not copy ("+List(t.Foreign)+")")
	}
	return strings.Join(lacks, "; ")
}
