package journal

import (
	"bytes"
	"regexp"
)

var (
	// textHead begins an entry of hclog: time, level, and the program's name before that of a component.
	textHead  = regexp.MustCompile(`^\S+ \[([A-Z]+)\] +[^\s.:]+(?:\.|: )`)
	jsonLevel = regexp.MustCompile(`^\{"@level":"([a-z]+)"`)
)

// priorities are those of syslog(3).
var priorities = map[string]string{"trace": "<7>", "debug": "<7>", "info": "<6>", "warn": "<4>", "error": "<3>"}

// format gives each line of one log entry the entry's priority. Text without a level is a program's last error.
func format(entry []byte) []byte {
	var level []byte
	if head := textHead.FindSubmatch(entry); head != nil {
		level, entry = bytes.ToLower(head[1]), entry[len(head[0]):]
	} else if head := jsonLevel.FindSubmatch(entry); head != nil {
		level = head[1]
	}
	priority, known := priorities[string(level)]
	if !known {
		priority = priorities["error"]
	}
	var out []byte
	for line := range bytes.Lines(entry) {
		out = append(append(out, priority...), line...)
	}
	return out
}
