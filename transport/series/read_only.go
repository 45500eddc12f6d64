package series

import "strings"

// WritableSQL is a condition that holds while read_only is off. From MariaDB 12 on the variable is a word, and SQL
// would convert every word to 0.
const WritableSQL = "CONCAT(@@global.read_only) IN ('0','OFF')"

// Writable reports whether a value of read_only lets clients write. The value comes from SELECT, SHOW VARIABLES or an option file.
func Writable(value string) bool {
	switch strings.ToUpper(value) {
	case "0", "OFF", "FALSE":
		return true
	}
	return false
}

// ReadOnly reports whether a value of read_only stops clients' writes. A missing or unknown value is neither ReadOnly
// nor Writable, so it confirms no fence.
func ReadOnly(value string) bool {
	switch strings.ToUpper(value) {
	case "1", "ON", "TRUE", "NO_LOCK", "NO_LOCK_NO_ADMIN":
		return true
	}
	return false
}
