package daemon

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

// release is the version of this source tree. It ends in "-dev" between releases. .ci/version.sh reads this line.
const release = "0.7.0-dev"

// Version is the release, such as "0.7.0-dev". `make build` and `go install …@commit` add the commit after a plus sign.
// The linker can set another version:
//
//	go build -ldflags "-X github.com/zerokeeper/zero/cli/daemon.Version=0.7.0+site1"
var Version = release

func init() {
	// Only a downloaded module has a checksum.
	info, ok := debug.ReadBuildInfo()
	if ok && Version == release && info.Main.Path == "github.com/zerokeeper/zero" && info.Main.Sum != "" {
		Version = installedVersion(info.Main.Version)
	}
}

// installedVersion is the version of a program from `go install`. Go calls a commit without a tag
// v0.0.0-20261229003310-0123456789ab, which does not name the release.
func installedVersion(module string) string {
	if commit := regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`).FindStringSubmatch(module); commit != nil {
		return release + "+g" + commit[1]
	}
	return strings.TrimPrefix(module, "v")
}

// Build describes how a binary was built.
type Build struct {
	Version string `json:"version"`
	Commit  string `json:"commit,omitempty"`
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
}

// ThisBuild describes the running binary.
func ThisBuild() Build {
	b := Build{Version: Version, Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	modified := false
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.Commit = s.Value[:min(12, len(s.Value))]
		case "vcs.modified":
			modified = s.Value == "true"
		}
	}
	if modified && b.Commit != "" {
		b.Commit += "+"
	}
	return b
}

// String is one line: "0.7.0 (commit 0123456789ab, go1.27.0, linux/amd64)".
func (b Build) String() string {
	commit := ""
	if b.Commit != "" {
		commit = "commit " + b.Commit + ", "
	}
	return fmt.Sprintf("%s (%s%s, %s/%s)", b.Version, commit, b.Go, b.OS, b.Arch)
}
