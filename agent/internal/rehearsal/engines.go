package rehearsal

import (
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// uncopyableTables reports the tables of a MySQL server that would fail its next full backup.
func uncopyableTables(dataDir string) ([]api.Finding, error) {
	tables, _, err := omittedtables.OtherEngines(dataDir)
	if err != nil || len(tables) == 0 {
		return nil, err
	}
	return []api.Finding{finding.BackupUnready.New("a full backup would fail, because CLONE copies no rows of %s", omittedtables.List(tables))}, nil
}
