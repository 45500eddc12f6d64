package restore

import (
	"fmt"
	"os"
	"sync"
	"time"
)

// Progress is the state of a running restore.
type Progress struct {
	Phase       string
	Done, Total int64         // of this phase, in bytes or tables; Total is 0 if it is unknown
	Left        time.Duration // of this phase, at its rate so far; 0 if it is unknown
	Waiting     string        // for how long and why the restore waits for the storage; empty while it does not
}

// String describes the state in one line.
func (p Progress) String() string {
	text := p.Phase
	if p.Total > 0 {
		text += fmt.Sprintf(": %d%%", 100*p.Done/p.Total)
	}
	switch {
	case p.Waiting != "":
		text += "; " + p.Waiting
	case p.Left > 0:
		text += fmt.Sprintf(", %s left", p.Left)
	}
	return text
}

// meter measures the present phase. A nil meter ignores the measurements.
type meter struct {
	mu          sync.Mutex
	phase       string
	done, total int64
	file        string        // whose size is done, if not empty
	worked      time.Duration // in this phase, without the waits for the storage
	read        time.Time
}

func (m *meter) begin(phase string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.phase, m.file, m.done, m.total, m.worked, m.read = phase, "", 0, 0, 0, time.Now()
}

func (m *meter) set(done, total int64) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done, m.total = min(done, total), total
}

// follow measures the phase by a file that grows to about total bytes.
func (m *meter) follow(file string, total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.file, m.total = file, total
}

// reading returns the state. If waiting is set, the time since the last reading does not count towards the rate.
func (m *meter) reading(waiting string) Progress {
	m.mu.Lock()
	defer m.mu.Unlock()
	if waiting == "" {
		m.worked += time.Since(m.read)
	}
	m.read = time.Now()
	if info, err := os.Stat(m.file); err == nil {
		m.done = min(info.Size(), m.total)
	}
	p := Progress{Phase: m.phase, Done: m.done, Total: m.total, Waiting: waiting}
	if m.done > 0 {
		p.Left = time.Duration(float64(m.worked) * float64(m.total-m.done) / float64(m.done)).Round(time.Second)
	}
	return p
}

// counter is a writer that measures a stream of a known size.
type counter struct {
	meter       *meter
	done, total int64
}

func (c *counter) Write(p []byte) (int, error) {
	c.done += int64(len(p))
	c.meter.set(c.done, c.total)
	return len(p), nil
}
