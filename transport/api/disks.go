package api

// Disks are the volumes of a server or a keeper.
type Disks struct {
	Volumes []Volume `json:"volumes"` // that of the data first
}

// The values of Volume.Holds.
const (
	VolumeData   = "data"
	VolumeBinlog = "binlog"
	VolumeRelay  = "relay"
	VolumeRedo   = "redo"
	VolumeTmp    = "tmp"
	VolumeAgent  = "agent"
	VolumeBackup = "backup" // work files of backups and restore tests
	VolumeKeeper = "keeper"
)

// Volume is a file system as it was last measured.
type Volume struct {
	Name  string   `json:"name"`         // the first of Holds, with a number if another volume has that name
	ID    string   `json:"id,omitempty"` // the same for all daemons that use the volume, until their host restarts
	Path  string   `json:"path"`         // the first directory on it
	Holds []string `json:"holds"`

	// Blocks that are reserved for root are neither used nor free, as in df.
	UsedBytes int64 `json:"usedBytes"`
	FreeBytes int64 `json:"freeBytes"`
	// Both are 0 if the file system has no fixed number of inodes.
	UsedInodes int64 `json:"usedInodes,omitempty"`
	FreeInodes int64 `json:"freeInodes,omitempty"`

	Contents VolumeContents `json:"contents,omitzero"`  // zero until the files have been counted
	FullInS  int64          `json:"fullInS,omitempty"`  // at its steady growth; 0: it does not grow steadily
	Severity Severity       `json:"severity,omitempty"` // empty while it has room
	Unknown  string         `json:"unknown,omitempty"`  // why the figures are old or missing
}

// Share is the used part of the volume, from 0 to 1.
func (v Volume) Share() float64 {
	return float64(v.UsedBytes) / float64(max(v.UsedBytes+v.FreeBytes, 1))
}

// InodeShare is the used part of its inodes, from 0 to 1.
func (v Volume) InodeShare() float64 {
	return float64(v.UsedInodes) / float64(max(v.UsedInodes+v.FreeInodes, 1))
}

// VolumeContents says what fills a volume, in bytes.
type VolumeContents struct {
	Tables     int64 `json:"tables,omitempty"`
	BinaryLogs int64 `json:"binaryLogs,omitempty"`
	RelayLogs  int64 `json:"relayLogs,omitempty"`
	OtherLogs  int64 `json:"otherLogs,omitempty"` // redo, error, slow, general and audit logs
	OldData    int64 `json:"oldData,omitempty"`   // kept by clones and rewinds
	WorkFiles  int64 `json:"workFiles,omitempty"` // of running backups, restore tests, clones and ALTER TABLE
	Keeper     int64 `json:"keeper,omitempty"`    // a keeper's data directory
	Other      int64 `json:"other,omitempty"`
}
