package rolestate

import (
	"cmp"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
)

// markFile keeps the high-water mark (R27) in received.json, in case the agent is killed while the primary lives. The
// memory gets the mark only when the primary falls silent. The file is overwritten without a sync, so clients never
// wait for the disk. A host crash may lose the file.
type markFile struct {
	file    statefile.File
	last    received
	checked time.Time
}

// received is a replica's high-water mark in one reign.
type received struct {
	HostGroup string `json:"hostGroup"`
	Committed uint64 `json:"committed"`
	Reign     uint64 `json:"reign"`
	Position  string `json:"position"`
	ParkedIn  uint64 `json:"parkedIn,omitempty"`
	Parked    string `json:"parked,omitempty"` // the position received while parked in that generation
}

// read returns the previous process's marks, if they belong to the memory's reign and parking. mark is unknown if a crash of
// the host has damaged the file.
func (f *markFile) read(m Memory) (mark, parked gtid.Set) {
	var left received
	found, err := f.file.Read(&left)
	if err == nil && found && left.HostGroup == "" && m.HostGroup != "" {
		err = fmt.Errorf("%s: %w (it names no host group)", f.file.Path(), durable.ErrDamaged)
	}
	if err != nil {
		return gtid.Unknown(err), parked
	}
	if left.HostGroup != m.HostGroup || left.Committed != m.Committed || left.Reign != m.Reign {
		return mark, parked
	}
	if left.ParkedIn != m.ParkedIn {
		left.Parked = ""
	}
	mark, err1 := gtid.Parse(left.Position)
	parked, err2 := gtid.Parse(left.Parked)
	if err := cmp.Or(err1, err2); err != nil {
		return gtid.Unknown(err), gtid.Set{}
	}
	return mark, parked
}

// checkEvery is how soon a file is whole again that was damaged or deleted while the replica received nothing.
const checkEvery = 10 * time.Second

func (f *markFile) write(now received) error {
	if now == f.last && f.whole() {
		return nil
	}
	if err := f.file.Write(now); err != nil {
		return fmt.Errorf("note what the replica has received: %w", err)
	}
	f.last, f.checked = now, time.Now()
	return nil
}

// whole reports whether the file had the last mark when it was last checked.
func (f *markFile) whole() bool {
	if time.Since(f.checked) < checkEvery {
		return true
	}
	var left received
	if _, err := f.file.Read(&left); err != nil || left != f.last {
		return false
	}
	f.checked = time.Now()
	return true
}
