package release

import (
	_ "embed"
	"path/filepath"
	"strings"
)

// The names of the first four releases.
const (
	first  = "a4829d8"
	second = "e8d12b4"
	third  = "60f2ae5"
	fourth = "677c246"
)

// Early reports whether name is a release without certificates, MySQL groups, encrypted backups and rewinds.
func Early(name string) bool { return name == first || name == second }

// HasSetup reports whether name is a release with zeroctl setup, carried secrets, replay, backup policies and an archive's index.
func HasSetup(name string) bool { return !Early(name) && name != third }

// HasSites reports whether name is a release with a second site, a group's settings, receivers and the rotation of passwords.
func HasSites(name string) bool { return HasSetup(name) && name != fourth }

// nameLength is the number of a commit's digits that name its release.
const nameLength = len(first)

//go:embed commits.txt
var commits string

// Names returns the releases, oldest first. A release's programs report its name as their version.
func Names() []string {
	var names []string
	for commit := range strings.FieldsSeq(commits) {
		names = append(names, commit[:nameLength])
	}
	return names
}

// Newest returns the last release. Only its programs may run beside today's: the older ones make old data, and stop.
func Newest() string {
	names := Names()
	return names[len(names)-1]
}

// Dir returns the directory below bin into which `make released` puts a release's programs.
func Dir(bin, name string) string { return filepath.Join(bin, "released", name) }
