// Package hold keeps a full backup and the binary logs after it from expiring while a restore reads them.
//
//	GROUP/holds/TOKEN      an empty object of a restore that has not chosen its backup yet; it holds everything
//	GROUP/holds/TOKEN.ID   an empty object that holds the backup ID, the later backups, and their binary logs
//
// The restore renews its object. An object that was not renewed for Life holds nothing.
//
// A restore writes its hold before it reads a manifest. Expiry reads the holds again after it has deleted a manifest, and
// before it deletes that backup's parts. So at least one of the two sees the other.
package hold
