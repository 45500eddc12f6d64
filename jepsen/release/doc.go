// Package release names the released commits. commits.txt lists them, oldest first, and .ci/released.sh builds them.
package release
