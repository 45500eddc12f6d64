package mariabackup

import (
	"fmt"
	"strings"
)

// schemaChanges finds the message with which mariadb-backup gives up because of a concurrent schema change. The program lists
// the tablespaces without a lock, and ends if a listed file is gone when it opens the file.
type schemaChanges struct {
	refused bool   // the last error of the system was not about a missing file
	fatal   string // empty: no such message
}

func (s *schemaChanges) watch(line string) {
	if _, number, ok := strings.Cut(line, "Operating system error number "); ok {
		s.refused = !strings.HasPrefix(number, "2 ")
	}
	// A missing link of a table with a DATA DIRECTORY causes no message of the system.
	if strings.Contains(line, "Can't open datafile ") && !s.refused || strings.Contains(line, "DDL operation detected in the late phase") {
		s.fatal = fmt.Sprintf("%.200s", line)
	}
}
