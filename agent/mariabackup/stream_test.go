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
