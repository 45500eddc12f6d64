package omittedtables

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// sdiFile is what zero reads of an .sdi file.
type sdiFile struct {
	Table struct {
		Database string `json:"schema_ref"`
		Name     string `json:"name"`
		Engine   string `json:"engine"`
	} `json:"dd_object"`
}

// OtherEngines lists the tables of a MySQL server that are not InnoDB's, each as "database.table (engine)". CLONE copies those empty.
// Only such a table has a file with its definition, which is JSON. The server's own tables of logs do not count.
// MEMORY tables come apart, because every restart empties them too.
func OtherEngines(dataDir string) (tables []string, memory []MemoryTable, err error) {
	if _, err := os.ReadDir(dataDir); err != nil { // Glob takes an unreadable directory for an empty one
		return nil, nil, fmt.Errorf("read the tables' engines: %w", err)
	}
	dir := os.DirFS(dataDir)
	files, err := fs.Glob(dir, "*/*.sdi")
	for _, file := range files {
		if strings.HasPrefix(file, "performance_schema/") { // over a hundred definitions, of tables that store no rows
			continue
		}
		var sdi sdiFile
		text, err := fs.ReadFile(dir, file)
		if errors.Is(err, fs.ErrNotExist) { // a table may be dropped meanwhile
			continue
		} else if err != nil {
			return nil, nil, fmt.Errorf("read the tables' engines: %w", err)
		}
		if json.Unmarshal(text, &sdi) != nil { // the server is still writing it
			tables = append(tables, file)
		} else if t := sdi.Table; t.Engine == "MEMORY" {
			memory = append(memory, MemoryTable{file, t.Database, t.Name})
		} else if !slices.Contains(LogTables, t.Database+"."+t.Name) {
			tables = append(tables, fmt.Sprintf("%s.%s (%s)", t.Database, t.Name, t.Engine))
		}
	}
	return append(tables, undefined(dir, files)...), memory, err
}

// undefined lists the tables that have a file of rows, and none of the definitions. CLONE leaves such tables.
func undefined(dir fs.FS, definitions []string) (tables []string) {
	for _, kind := range [][2]string{{".MYD", "MyISAM"}, {".MRG", "MRG_MYISAM"}, {".CSV", "CSV"}, {".ARZ", "ARCHIVE"}} {
		files, _ := fs.Glob(dir, "*/*"+kind[0]) // the pattern is valid
		for _, file := range files {
			stem := strings.TrimSuffix(file, kind[0])
			name := strings.Replace(stem, "/", ".", 1)
			defined := slices.ContainsFunc(definitions, func(d string) bool { return strings.HasPrefix(stem, d[:max(0, strings.LastIndexByte(d, '_'))]) })
			if !defined && !slices.Contains(LogTables, name) {
				tables = append(tables, fmt.Sprintf("%s (%s)", name, kind[1]))
			}
		}
	}
	return tables
}

// LogTables are the tables of a MySQL server that are not InnoDB's, and that no copy needs.
var LogTables = []string{"mysql.general_log", "mysql.slow_log"}
