// Package clone replaces a server's data with a copy of another server's, or with a restore.
//
// For MariaDB, a [Donor] streams mariadb-backup to a [Recipient]. The recipient prepares the copy beside the running
// server, and only then stops the server and swaps the files. Until the copy replicates, any failure brings the old files
// back. For MySQL, the recipient drives the server's clone plugin, which deletes the old data first unless
// [Config.Beside] has it write into the work directory. The link to the donor's
// agent then carries no data: only O, G, W and F follow the proofs.
//
// # The stream
//
// The recipient sends a prefix and starts TLS 1.3. The clone does its own handshake, so that it can batch the records below TLS.
// After [FleetPrefix] both sides show their certificates of the fleet, and the donor asks the keepers for the recipient's permit.
// After [Prefix] the donor's certificate proves nothing. Instead each side sends
// HMAC-SHA256(token, role + keying material of the session), the recipient first. All messages are frames:
//
//	kind (1 byte) | length (4 bytes, big-endian) | body
//
//	P  both       the proof of the token; after FleetPrefix only the donor sends it, and it is empty
//	R  recipient  after FleetPrefix: the clone's id
//	T  recipient  a rehearsal, with the proof if there is one; the connection ends after the donor's P, unless L follows
//	L  recipient  in a rehearsal on MySQL: a salt and the digest of its agent's login, JSON; the donor answers with P or F
//	O  donor      the offer, JSON: version, format, size and options
//	G  recipient  go on; the body "links" accepts tables with a DATA DIRECTORY, and "links urgent" also lifts the throttle
//	D  donor      at most 256 KiB of the backup, as one S2 block, which may be a single literal
//	W  donor      wait: the donor lives, but has no data yet
//	E  donor      the end, JSON: length and CRC-32C of the backup, and the donor's GTID state
//	F  donor      a failure, as text
//
// An agent of the group's other site sends the prefix ZCLS, and proves a token of [Donor.PermitSite], which then is spent.
// It reaches no server's port, so a MySQL donor clones itself to its own disk, and sends those files in frames D.
//
// # The swap
//
// A data directory may be a mount point, so the swap moves the directory's entries. Each directory with data or logs has
// a work directory on its own file system. The names in the work directory tell a restarted agent how far the swap came:
//
//	new       the copy
//	leaving   old entries; the server's directory holds the other old entries
//	old       all old entries; the server's directory holds only new entries
//	rejected  a copy that a restarted agent took out again
//
// While the data directory is incomplete, the engines' main files are symbolic links to themselves. No server starts on
// such a directory, and none takes the directory for an empty one.
//
// # Without room for two copies
//
// With [Request.DeleteFirst], the copies that earlier clones have kept go first, and then the server's data. The journal
// and mysql.EmptyMark are written before the first file goes. While both say so, the agent reports an empty server even if
// none runs, and the keepers order the clone again.
//
// # Rewinds
//
// A [Rewinder] swaps in a restore from the archive. The keepers hold its commit point, so the journal rewind.json decides what
// a restarted agent does:
//
//	restoring, swapping   undo
//	restored, archived    wait for the next order
//	swapped               wait, suspended, for the order to commit or to cancel
//	committing            go on
//
// The old data of a rewind stays until [Recipient.DeleteOld].
package clone
