package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// trailEvery is how often received.json is updated.
const trailEvery = 200 * time.Millisecond

// trail keeps the high-water mark (R27) in received.json, in case the agent is killed while the primary lives. The
// memory gets the mark only when the primary falls silent. The file is overwritten without a sync, so clients never
// wait for the disk. A host crash may lose the file.
type trail struct {
	path string
	file *os.File
	last received
	told bool // a write error was logged
}

// received is a replica's high-water mark in one reign.
type received struct {
	HostGroup string `json:"hostGroup"`
	Committed uint64 `json:"committed"`
	Reign     uint64 `json:"reign"`
	Position  string `json:"position"`
}

// openTrail reads the previous process's mark, if it belongs to the memory's reign.
func openTrail(dir string, m memory) (*trail, mysql.GTIDPos, error) {
	t := &trail{path: filepath.Join(dir, "received.json")}
	data, err := os.ReadFile(t.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("read what the replica has received: %w", err)
	}
	var left received
	if err := json.NewDecoder(bytes.NewReader(data)).Decode(&left); err != nil { // the rest of a longer record may follow
		return t, nil, nil // no file, or the host crashed
	}
	if left.HostGroup != m.HostGroup || left.Committed != m.Committed || left.Reign != m.Reign {
		return t, nil, nil
	}
	position, err := mysql.ParseGTIDPos(left.Position)
	if err != nil {
		return t, nil, nil
	}
	return t, position, nil
}

func (t *trail) write(now received) error {
	if now == t.last {
		return nil
	}
	data, err := json.Marshal(now)
	if err == nil && t.file == nil {
		t.file, err = os.OpenFile(t.path, os.O_WRONLY|os.O_CREATE, 0o600)
	}
	if err == nil {
		_, err = t.file.WriteAt(append(data, '\n'), 0)
	}
	if err != nil {
		return fmt.Errorf("note what the replica has received: %w", err)
	}
	t.last = now
	return nil
}

func (t *trail) close() error {
	if t.file == nil {
		return nil
	}
	return t.file.Close()
}

// keepTrail updates the trail until ctx ends. It has its own goroutine, so a hung disk blocks nothing else.
func (a *Agent) keepTrail(ctx context.Context) {
	tick := time.NewTicker(trailEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
		a.noteReceived()
	}
}

func (a *Agent) noteReceived() {
	a.mu.Lock()
	m := a.notes.memory
	now := received{m.HostGroup, m.Committed, m.Reign, a.highWater.String()}
	a.mu.Unlock()
	if now.Position == "" {
		return
	}
	err := a.trail.write(now)
	if err != nil && !a.trail.told {
		a.log.Warn("if this agent is killed, a failover may not know what this replica had received", "datasource", a.db.Address(), "error", err)
	}
	a.trail.told = err != nil
}
