package disks

import (
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/cli/daemon/settings"
)

const everyVolume = "all"

// Unwatched has directories whose volumes are shown, but not judged.
type Unwatched []string

// Flag is --unwatched-disks.
func (u *Unwatched) Flag() settings.Flag {
	return settings.Flag{
		Name: "unwatched-disks", Value: (*[]string)(u), Arg: "directories",
		Usage: "volumes whose share and growth cause no warning and no purge, each named by a directory on it; or all",
	}
}

// Validate checks the flag's value.
func (u Unwatched) Validate() error {
	for _, p := range u.places() {
		if !filepath.IsAbs(p.dir) {
			return fmt.Errorf("--unwatched-disks %q: want absolute paths, or all", p.dir)
		}
	}
	return nil
}

func (u Unwatched) places() (list []place) {
	for _, dir := range u {
		if dir != everyVolume {
			list = append(list, place{dir: dir})
		}
	}
	return list
}
