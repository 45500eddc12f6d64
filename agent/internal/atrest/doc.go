// Package atrest reads a server's key file, and with it the binary logs and relay logs that the server has encrypted.
// It decrypts in memory. Unlike a replication connection, it takes no dump thread, and works after the server's shutdown.
//
// # MySQL (binlog_encryption)
//
// A header of 512 bytes precedes the log, and no position counts it:
//
//	FD "bin" version:1, 01 length:1 keyName, 02 password:32, 03 iv:16, zeros
//
// The named key decrypts the password with AES-CBC. The log is in AES-CTR. The password's SHA-512 gives the key (32 bytes) and
// the high half of the counter (8 bytes).
//
// The file of component_keyring_file is JSON. The file of MySQL 8.0's plugin keyring_file has a line with its version, the keys,
// and "EOF". Lengths are little-endian, and a fixed text is XORed over each secret:
//
//	key  size:8 nameLength:8 typeLength:8 userLength:8 secretLength:8 name type user secret padding
//
// # MariaDB (encrypt_binlog)
//
// The format description and the Start_encryption event are plain. That event's body is scheme:1 keyVersion:4 nonce:12.
// Each later event is encrypted alone, from its byte 4 on, with key 1 and with the nonce and the event's offset as the IV.
// Its time first moves to the place of its size, bytes 9 to 12. The ciphertext of those bytes then moves to the front, so that
// the size stays readable. With AES-CBC, a last partial block is XORed with the encrypted IV.
//
// The file of file_key_management has lines "id;hex", and may be encrypted by openssl enc -aes-256-cbc, with -md sha1 before MariaDB 12.
package atrest
