package site

import "github.com/zerokeeper/zero/transport/api"

// CopyOrder is the body of api.SiteStageCopy, which takes the place of api.RewindRestore in a rewind that copies a standby's
// source. A primary's agent builds a copy of the source beside its server. The agent stores none of its secrets.
type CopyOrder struct {
	ID        string `json:"id"` // of the rewind
	HostGroup string `json:"hostGroup"`
	By        string `json:"by"`
	Source    Source `json:"source"`

	Donor  Donor           `json:"donor,omitzero"`  // of ByClone
	Backup api.BackupOrder `json:"backup,omitzero"` // of ByBackup: the other site's policy
	Owner  string          `json:"owner,omitempty"` // of ByBackup: the other site's cluster id
}

// StandbyNeed stands for the address in the api.BinlogNeed of a group's other site.
const StandbyNeed = "the standby site"
