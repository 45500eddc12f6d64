package mariabackup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// ErrLinkedAria means that the server has an Aria table whose file is a symbolic link. mariadb-backup 10.11.14 cannot open
// such a file, and then streams bytes without end.
var ErrLinkedAria = errors.New("mariadb-backup cannot copy an Aria table with a DATA DIRECTORY or an INDEX DIRECTORY: " +
	"convert that table to InnoDB, or create it again without the directory")

// linkedAria reports whether a message of mariadb-backup is about such a table. The number is ELOOP.
func linkedAria(line string) bool {
	return strings.Contains(line, ".MAD' (errno: 40 ") || strings.Contains(line, ".MAI' (errno: 40 ")
}

// unlink removes the links of InnoDB tables with a DATA DIRECTORY. The backup has these tables' files, and the links lead to live files.
func unlink(dir string) error {
	links, err := fs.Glob(os.DirFS(dir), "*/*.isl")
	for _, link := range links {
		err = errors.Join(err, os.Remove(filepath.Join(dir, link)))
	}
	return err
}

// AdoptRemoteTables is one statement that rebuilds the InnoDB tables which had a DATA DIRECTORY. A prepared copy has their files
// in its own directory, but InnoDB's dictionary still calls them remote (flag 64), and a rebuild in place would crash the server.
// Error 1146 is about the hidden tables of a full-text index, which move with their table.
const AdoptRemoteTables = "BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1146 BEGIN END; " +
	"FOR t IN (SELECT DISTINCT CONCAT('`', " +
	"REPLACE(CONVERT(CONVERT(BINARY SUBSTRING_INDEX(name, '/', 1) USING filename) USING utf8mb4), '`', '``'), '`.`', " +
	"REPLACE(CONVERT(CONVERT(BINARY SUBSTRING_INDEX(SUBSTRING_INDEX(name, '/', -1), '#', 1) USING filename) USING utf8mb4), '`', '``'), " +
	"'`') COLLATE utf8mb4_bin AS name FROM information_schema.innodb_sys_tables WHERE flag & 64 AND name NOT LIKE '%/#sql%') " +
	"DO EXECUTE IMMEDIATE CONCAT('SET STATEMENT sql_mode=NO_DIR_IN_CREATE, foreign_key_checks=0, check_constraint_checks=0, " +
	"system_versioning_alter_history=KEEP, innodb_lock_wait_timeout=5 FOR ALTER TABLE ', t.name, ' FORCE, ALGORITHM=COPY'); END FOR; END"
