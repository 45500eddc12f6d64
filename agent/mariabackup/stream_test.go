package mariabackup

import (
	"slices"
	"testing"
)

func TestOnlyTheLastLineBlocksClients(t *testing.T) {
	for _, lines := range [][]string{
		{"Starting BACKUP STAGE START", "Acquiring BACKUP LOCKS...", "Finished BACKUP STAGE START", "Starting BACKUP STAGE FLUSH"},
		{"Generating a list of tablespaces", "Acquiring BACKUP LOCKS..."},
	} {
		if i := slices.IndexFunc(lines, new(stages).blockClients); i != len(lines)-1 {
			t.Errorf("line %d of %q", i, lines)
		}
	}
}

func TestSchemaChanges(t *testing.T) {
	const missing, denied = "[ERROR] InnoDB: Operating system error number 2 in a file operation.", "[ERROR] InnoDB: Operating system error number 24 in a file operation."
	const fatal = "[00] FATAL ERROR: Can't open datafile app/t"
	for name, c := range map[string]struct {
		lines []string
		want  bool
	}{
		"a missing file":      {[]string{missing, fatal}, true},
		"a missing link":      {[]string{fatal}, true},
		"a late change":       {[]string{"Unexpected DDL operation detected in the late phase of backup while executing rename on app/t."}, true},
		"too many open files": {[]string{missing, denied, fatal}, false},
		"another end":         {[]string{missing, "Was only able to copy log from 1 to 2"}, false},
	} {
		var changes schemaChanges
		for _, line := range c.lines {
			changes.watch(line)
		}
		if (changes.fatal != "") != c.want {
			t.Errorf("%s: %q", name, changes.fatal)
		}
	}
}
