package finding

// Kinds about the scheduled restore drills. The subject is a host group's name.
var (
	DrillFailed     = warning("drill-failed", "Fix the cause, and take a full backup. Another restore test follows that backup.")
	DrillOverdue    = warning("drill-overdue", "Read in the agents' logs why no restore test ends.")
	DrillImpossible = warning("drill-impossible", "Give one agent what the text says it lacks, such as the private key or room in --backup-drill-dir. "+
		"If nobody has that key, correct --backup-recipients and take a full backup.")
	RestorePoint = note("restore-point", "Later moments are not proved until the next restore test.")
)
