package site

import (
	"encoding/json"
	"strings"
)

// Followed is what a standby has last taken over from its source. A value that differs from this is the standby's own. It is
// a comment in the configuration, so that it is pushed and rolled back with the values.
type Followed struct {
	Settings map[string]string `json:"settings,omitempty"`
	Users    []Entry           `json:"users,omitempty"`
}

func followedMark(group string) string { return "#followed " + group + " " }

// FollowedIn reads a group's comment. Without a readable one every value counts as the standby's own, so none is overwritten.
func FollowedIn(document, group string) (f Followed) {
	for line := range strings.Lines(document) {
		if text, found := strings.CutPrefix(line, followedMark(group)); found && json.Unmarshal([]byte(text), &f) != nil {
			return Followed{}
		}
	}
	return f
}

// NoteIn returns the lines of a document with f as the group's comment.
func (f Followed) NoteIn(lines []string, group string) []string {
	text, _ := json.Marshal(f) // only strings
	for i, line := range lines {
		if strings.HasPrefix(line, followedMark(group)) {
			lines[i] = followedMark(group) + string(text)
			return lines
		}
	}
	return append(lines, followedMark(group)+string(text))
}
