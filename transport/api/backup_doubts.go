package api

// DoubtBackups orders an agent to record in its repository which full backups may have wrong rows. It takes BackupDoubts,
// and is safe to repeat.
const DoubtBackups = "DoubtBackups"

// BackupDoubts says when the servers of a host group may have had other rows than the group.
type BackupDoubts struct {
	HostGroup string        `json:"hostGroup"`
	Periods   []DoubtPeriod `json:"periods"`
}

// DoubtPeriod is such a time of one server, in unix milliseconds. 0 is no limit.
type DoubtPeriod struct {
	Address string `json:"address"`
	FromMS  int64  `json:"fromMs,omitempty"`
	UntilMS int64  `json:"untilMs,omitempty"`
}

// The reasons to doubt a full backup's rows.
const (
	DoubtDrift = "drift"
	DoubtDrill = "drill"
)

// DoubtText explains such a reason for a backup of server.
func DoubtText(kind, server string) string {
	if kind == DoubtDrill {
		return "a restore test of it gave other rows than the primary's"
	}
	return "it is from " + server + ", on which a comparison found other data than on the rest of the group"
}
