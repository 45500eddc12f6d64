// Package release names the released commits and builds their programs from git history. commits.txt lists the commits, oldest first.
// `make compat` reads the same file.
package release
