// Package scratch makes directories for decrypted data that do not outlast their process.
//
// A second process removes the directory when the first one dies. If both die, as in a power cut, the next [New] in the
// same parent removes it, and for /var/tmp the package's tmpfiles.d rule does at the next boot.
//
//	PARENT/zero-KIND-HOST-NUMBER/        locked with flock while in use
//	PARENT/zero-KIND-HOST-NUMBER/work/   the caller's; created after the lock
//
// HOST is a checksum of the host's name. On NFS a directory's lock is local, so only its host can tell that it is abandoned.
package scratch
