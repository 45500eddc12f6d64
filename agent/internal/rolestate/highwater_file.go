package rolestate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/zerokeeper/zero/transport/gtid"
)

// markFile keeps the high-water mark (R27) in received.json, in case the agent is killed while the primary lives. The
// memory gets the mark only when the primary falls silent. The file is overwritten without a sync, so clients never
// wait for the disk. A host crash may lose the file.
type markFile struct {
	path string
	file *os.File
	last received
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
func (f *markFile) read(m Memory) (mark, parked gtid.Set, err error) {
	data, err := os.ReadFile(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return mark, parked, nil
	case err != nil:
		return mark, parked, fmt.Errorf("read what the replica has received: %w", err)
	}
	var left received
	if err := json.NewDecoder(bytes.NewReader(data)).Decode(&left); err != nil { // the rest of a longer record may follow
		return gtid.Unknown(err), parked, nil
	}
	if left.HostGroup != m.HostGroup || left.Committed != m.Committed || left.Reign != m.Reign {
		return mark, parked, nil
	}
	if left.ParkedIn != m.ParkedIn {
		left.Parked = ""
	}
	mark, err1 := gtid.Parse(left.Position)
	parked, err2 := gtid.Parse(left.Parked)
	if err := cmp.Or(err1, err2); err != nil {
		return gtid.Unknown(err), gtid.Set{}, nil
	}
	return mark, parked, nil
}

func (f *markFile) write(now received) error {
	if now == f.last {
		return nil
	}
	data, err := json.Marshal(now)
	if err == nil && f.file == nil {
		f.file, err = os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600)
	}
	if err == nil {
		_, err = f.file.WriteAt(append(data, '\n'), 0)
	}
	if err != nil {
		return fmt.Errorf("note what the replica has received: %w", err)
	}
	f.last = now
	return nil
}

func (f *markFile) close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}
