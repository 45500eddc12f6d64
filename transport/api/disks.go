package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/clip"
)

// Disks are the volumes of a server or a keeper.
type Disks struct {
	Volumes []Volume `json:"volumes"` // that of the data first
	Hold    *LogHold `json:"hold,omitempty"`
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

// VolumePart is one field of VolumeContents.
type VolumePart struct {
	Name  string
	Bytes int64
}

// Parts returns the fields that are not 0, the largest first.
func (c VolumeContents) Parts() []VolumePart {
	parts := []VolumePart{
		{"tables", c.Tables}, {"binary logs", c.BinaryLogs}, {"relay logs", c.RelayLogs}, {"other logs", c.OtherLogs},
		{"old data", c.OldData}, {"work files", c.WorkFiles}, {"keeper data", c.Keeper}, {"other files", c.Other},
	}
	slices.SortStableFunc(parts, func(a, b VolumePart) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return slices.DeleteFunc(parts, func(p VolumePart) bool { return p.Bytes <= 0 })
}

// String is a text such as "1.5 GiB of tables".
func (p VolumePart) String() string { return clip.Size(uint64(p.Bytes)) + " of " + p.Name }

// String lists the parts.
func (c VolumeContents) String() string {
	var list []string
	for _, part := range c.Parts() {
		list = append(list, part.String())
	}
	return strings.Join(list, ", ")
}

// FullIn is a text such as "about 5 h", or "" without steady growth.
func (v Volume) FullIn() string {
	switch minutes := float64(v.FullInS) / 60; {
	case minutes <= 0:
		return ""
	case minutes < 90:
		return fmt.Sprintf("about %.0f min", max(minutes, 1))
	case minutes < 48*60:
		return fmt.Sprintf("about %.0f h", minutes/60)
	default:
		return fmt.Sprintf("about %.0f days", minutes/60/24)
	}
}

// The values of LogHold.By.
const (
	HeldByServers  = "servers"
	HeldByArchive  = "archive"
	HeldByRequests = "requests" // backups that name their own storage
	HeldByReader   = "reader"
	HeldByError    = "error"
)

// LogHold says who keeps binary logs on a volume that is short of space.
type LogHold struct {
	By      string       `json:"by"`
	Bytes   int64        `json:"bytes,omitempty"` // 0: unknown
	Servers []BinlogNeed `json:"servers,omitempty"`
	Why     string       `json:"why,omitempty"`
}
