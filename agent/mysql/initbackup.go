package mysql

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// backupGrants are the privileges that mariadb-backup needs. None of them reads or writes a row.
var backupGrants = []string{"BINLOG MONITOR", "PROCESS", "RELOAD"}

// writeBackup writes the account of mariadb-backup, so that the program never sees the agent's password.
func writeBackup(b *strings.Builder, p InitParams) {
	b.WriteString("-- mariadb-backup logs in with this one, for clones and full backups.\n")
	for _, host := range p.AgentHosts {
		name := account{p.BackupUser, host}.String()
		writeAccount(b, name, p.BackupPassword, "")
		fmt.Fprintf(b, "GRANT %s ON *.* TO %s;\n", strings.Join(backupGrants, ", "), name)
	}
}

func (p InitParams) validateBackup() error {
	switch {
	case p.BackupUser == "":
	case !userPattern.MatchString(p.BackupUser):
		return fmt.Errorf("backup user %q: only letters, digits and a few signs are allowed", clip(p.BackupUser))
	case slices.Contains([]string{p.AgentUser, p.ReplicationUser, p.ProbeUser, p.ImportUser}, p.BackupUser):
		return fmt.Errorf("backup user %s: it needs an account of its own", p.BackupUser)
	case p.BackupPassword == "":
		return errors.New("backup password: missing")
	}
	return nil
}
