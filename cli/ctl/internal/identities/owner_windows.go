package identities

import "io/fs"

// secretMode is the mode for the file that replaces a secret file. Windows reports 0666 for every writable file.
func secretMode(fs.FileInfo) fs.FileMode { return 0o600 }

// restoreOwner leaves the file with the user who has written it.
func restoreOwner(string, fs.FileInfo) error { return nil }
