package api

// Archive is what an agent knows of its group's backup storage.
type Archive struct {
	// AgeMS says that every older transaction of the agent's server is archived. It is nil without continuous mode.
	AgeMS *int64 `json:"ageMs,omitempty"`
	Error string `json:"error,omitempty"` // of continuous mode
	// Recipients are the public keys to which the agent encrypts, sorted and separated by spaces. Empty means plain text.
	Recipients string `json:"recipients,omitempty"`
	// Expiry says why this agent has failed twice in a row to remove what the retention no longer covers.
	Expiry string `json:"expiry,omitempty"`

	// Only the primary's agent audits the storage.
	Unread    string `json:"unread,omitempty"`    // why the audit has failed for a minute
	Gap       string `json:"gap,omitempty"`       // why a restore from the newest full backup would stop early
	NoBackup  bool   `json:"noBackup,omitempty"`  // no full backup is usable
	OverdueMS int64  `json:"overdueMs,omitempty"` // how long no full backup has ended, if two scheduled ones are missing
	GapAgeMS  int64  `json:"gapAgeMs,omitempty"`  // how long ago the audit that found Gap began
	// Volatile and Incomplete describe the tables whose rows the newest full backup lacks: MEMORY and ARCHIVE tables, and those of other engines.
	Volatile   string `json:"volatile,omitempty"`
	Incomplete string `json:"incomplete,omitempty"`

	Drills Drills `json:"drills,omitzero"`

	// Policy is the id of the backup policy that the agent follows, or NoBackupPolicy. It is empty from an older agent.
	Policy     string `json:"policy,omitempty"`
	PurgeError string `json:"purgeError,omitempty"` // of the last scheduled purge
	// Settings is a digest of the server's settings that restores depend on. The agent saw them change at SettingsChangedMS.
	// Both need a policy.
	Settings          string `json:"settings,omitempty"`
	SettingsChangedMS int64  `json:"settingsChangedMs,omitempty"`
	// The newest usable full backup, from the audit.
	BaseStartedMS int64  `json:"baseStartedMs,omitempty"`
	BaseServer    string `json:"baseServer,omitempty"`
	BaseSettings  string `json:"baseSettings,omitempty"`
	BaseDoubt     string `json:"baseDoubt,omitempty"` // DoubtDrift or DoubtDrill
}
