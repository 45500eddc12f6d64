package omittedtables

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// copied are the engines whose rows mariadb-backup copies, or which have no rows of their own.
var copied = []string{"INNODB", "ARIA", "MYISAM", "MRG_MYISAM", "CSV", "BLACKHOLE", "ROCKSDB", "PERFORMANCE_SCHEMA"}

// numbered are the engines with a fixed number. The other engines get theirs when they are loaded.
var numbered = map[byte]string{6: "MEMORY", 9: "MyISAM", 10: "MRG_MyISAM", 12: "InnoDB", 16: "ARCHIVE", 17: "CSV", 18: "FEDERATED", 19: "BLACKHOLE", 42: "Aria"}

// Tables lists tables as "database.table", in the spelling of their files.
type Tables struct {
	Memory  []string
	Foreign []string // of other engines that keep their rows elsewhere, such as FEDERATED, Spider or S3
	// Archive lists the ARCHIVE tables. A copy can lack the newest rows of one that is written meanwhile.
	Archive []string
}

// Find reads the definitions in a data directory.
func Find(dir string) (found Tables, err error) {
	databases, err := os.ReadDir(dir)
	if err != nil {
		return found, err
	}
	for _, database := range databases {
		// No database's directory has these signs in its name. A database may be a symbolic link.
		if strings.ContainsAny(database.Name(), ".+#") || database.Type().IsRegular() {
			continue
		}
		if info, err := os.Stat(filepath.Join(dir, database.Name())); err != nil || !info.IsDir() {
			continue
		}
		if err := found.add(dir, database.Name()); err != nil {
			return found, fmt.Errorf("read the tables' engines: %w", err)
		}
	}
	return found, nil
}

func (t *Tables) add(dir, database string) error {
	files, err := os.ReadDir(filepath.Join(dir, database))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, file := range files {
		table, ok := strings.CutSuffix(file.Name(), ".frm")
		if !ok || strings.HasPrefix(table, "#sql") {
			continue
		}
		definition, err := os.ReadFile(filepath.Join(dir, database, file.Name()))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a table may be dropped meanwhile
			return err
		}
		switch engine := strings.ToUpper(engineOf(definition)); {
		case engine == "MEMORY":
			t.Memory = append(t.Memory, database+"."+table)
		case engine == "ARCHIVE":
			t.Archive = append(t.Archive, database+"."+table)
		case engine != "" && !slices.Contains(copied, engine):
			t.Foreign = append(t.Foreign, database+"."+table)
		}
	}
	return nil
}

// IsMemory reports whether a readable .frm file defines a MEMORY table.
func IsMemory(frm string) bool {
	definition, err := os.ReadFile(frm)
	return err == nil && engineOf(definition) == "MEMORY"
}

// engineOf returns nothing for a view, and for a file that is still being written.
func engineOf(frm []byte) string {
	const partitioned, headerSize = 20, 64
	if len(frm) < headerSize || frm[0] != 0xfe || frm[1] != 1 {
		return ""
	}
	if name, ok := numbered[frm[3]]; ok {
		return name
	}
	if frm[3] == partitioned {
		if name, ok := numbered[frm[61]]; ok {
			return name
		}
		return fmt.Sprint("number ", frm[61])
	}
	le := binary.LittleEndian
	keys := int(le.Uint16(frm[14:]))
	if keys == 0xffff {
		keys = int(le.Uint32(frm[47:]))
	}
	at, text := int(le.Uint16(frm[6:]))+keys+int(le.Uint16(frm[16:])), ""
	for range 2 {
		if at+2 > len(frm) || at+2+int(le.Uint16(frm[at:])) > len(frm) {
			return ""
		}
		text = string(frm[at+2:][:le.Uint16(frm[at:])])
		at += 2 + len(text)
	}
	return text
}

// List names the first few tables, and counts the others.
func List(tables []string) string {
	const most = 3
	if len(tables) <= most {
		return strings.Join(tables, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(tables[:most], ", "), len(tables)-most)
}
