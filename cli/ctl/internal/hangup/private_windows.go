package hangup

import "os"

// private reports whether dir is a directory. On Windows each user has a temporary directory of their own.
func private(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.IsDir()
}
