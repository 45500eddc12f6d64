package fileowner

import "io/fs"

// Of returns -1 twice, as os.Getuid does on Windows, whose files have no numeric owner.
func Of(fs.FileInfo) (uid, gid int) { return -1, -1 }
