package child

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/redact"
)

// Bounds of a log.
const (
	maxLine       = 16 << 10
	maxComplaints = 3
)

// Log keeps the lines of a program's messages that explain a failure.
type Log struct {
	Watch      func(line string) // optional
	line       []byte
	last       string
	complaints []string
	completed  bool
	shown      redact.Output
}

func (l *Log) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		l.line = append(l.line, part[:min(len(part), maxLine-len(l.line))]...)
		if part[len(part)-1] == '\n' {
			l.endLine()
		}
	}
	return len(p), nil
}

func (l *Log) endLine() {
	line := strings.TrimSpace(string(l.line))
	l.line = l.line[:0]
	if line == "" || strings.Contains(line, "Streaming ") { // such a line holds a table's name, which may be any word
		return
	}
	if l.Watch != nil {
		l.Watch(line)
	}
	l.completed = l.completed || strings.HasSuffix(line, "completed OK!")
	if line = l.shown.Line(line); line == "" { // the summary reaches findings and events
		return
	}
	l.last = fmt.Sprintf("%.300s", line)
	lower := strings.ToLower(line)
	bad := strings.Contains(lower, "error") || strings.Contains(lower, "errcode") || strings.Contains(lower, "failed")
	// A backup's option file and its table of plugins may name the same plugin.
	harmless := strings.Contains(line, "[Warning]") || strings.Contains(line, "already installed") || strings.Contains(line, "Couldn't load plugin")
	// A copy of a MySQL replica names a relay log that it lacks.
	harmless = harmless || strings.Contains(line, "] [Repl] ")
	if bad && !harmless && len(l.complaints) < maxComplaints {
		l.complaints = append(l.complaints, l.last)
	}
}

// Summary returns the first complaints, or else the last line.
func (l *Log) Summary() string {
	l.endLine()
	if len(l.complaints) == 0 {
		return l.last
	}
	return strings.Join(l.complaints, "; ")
}

// Last returns the last whole line.
func (l *Log) Last() string { return l.last }

// Completed reports whether mariadb-backup has printed its word of success.
func (l *Log) Completed() bool { return l.completed }
