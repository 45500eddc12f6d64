package mariadb

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// backupGrants are the privileges that mariadb-backup needs. None of them reads or writes a row.
var backupGrants = []string{"BINLOG MONITOR", "PROCESS", "RELOAD"}

// writeBackup writes the account of mariadb-backup, so that the program never sees the agent's password.
func writeBackup(b *strings.Builder, p core.InitParams) {
	b.WriteString("-- mariadb-backup logs in with this one, for clones and full backups.\n")
	for _, host := range p.AgentHosts {
		name := account{p.BackupUser, host}.String()
		writeAccount(b, name, p.BackupPassword, "")
		fmt.Fprintf(b, "GRANT %s ON *.* TO %s;\n", strings.Join(backupGrants, ", "), name)
	}
}
