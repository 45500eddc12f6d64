package tuning

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/literal"
)

// fewBytes is the size below which a number without a unit is probably meant as MiB or GiB.
const fewBytes = 4096

// otherSizes are the options in bytes that are not of the kind memory.
var otherSizes = strings.Fields(`innodb_log_file_size innodb_redo_log_capacity innodb_online_alter_log_max_size innodb_max_undo_log_size
	innodb_ft_result_cache_limit query_cache_limit temptable_max_mmap`)

// timeUnit returns the unit of an option that is a whole number of seconds or of their parts, and otherwise "".
func timeUnit(name string) string {
	switch name {
	case "max_execution_time", "innodb_old_blocks_time":
		return "milliseconds"
	case "innodb_max_purge_lag_delay":
		return "microseconds"
	case "binlog_expire_logs_seconds", "information_schema_stats_expiry", "tcp_keepalive_time", "tcp_keepalive_interval":
		return "seconds"
	}
	if strings.HasSuffix(name, "_timeout") && table[name].kind == number {
		return "seconds"
	}
	return ""
}

// Basic spells a size as option files and programs below feature level 23 read it: 1.5G becomes 1536M. Other values stay.
func Basic(name, value string) string {
	n, ok := Number(value)
	sized := table[name].kind == memory || table[name].kind == number && timeUnit(name) == ""
	if !ok || !sized || wholeNumber.MatchString(value) {
		return value
	}
	return Short(name, fmt.Sprint(n))
}

// Misread offers both readings of a valid value whose letter the server takes for that of a size, and returns "" for any other.
func Misread(name, value string) string {
	n, _ := Number(value)
	unit := timeUnit(name)
	if name == "innodb_autoextend_increment" {
		unit = "MiB"
	}
	if unit == "" || n == 0 || isBare(value) {
		return ""
	}
	advice := fmt.Sprintf("the server counts in %s, and reads %s as %d", unit, value, n)
	minutes, err := literal.Duration(strings.ToLower(value))
	switch tick, timed := timeUnits[unit]; {
	case timed && err == nil:
		return fmt.Sprintf("%s: write %d for %d minutes, or %d if you mean that", advice, int64(minutes/tick), int64(minutes/time.Minute), n)
	case !timed && n%(1<<20) == 0:
		return fmt.Sprintf("%s: write %d for %[2]d MiB, or %d if you mean that", advice, n>>20, n)
	}
	return advice + ": write the number without a letter"
}

var timeUnits = map[string]time.Duration{"seconds": time.Second, "milliseconds": time.Millisecond, "microseconds": time.Microsecond}

func isBare(value string) bool { return strings.Trim(value, "0123456789") == "" }

// Doubt says how a valid size is read if hardly anyone means that, and otherwise returns "".
func Doubt(name, value string) string {
	n, _ := Number(value)
	inBytes := table[name].kind == memory || slices.Contains(otherSizes, name)
	if !inBytes || !isBare(value) || n == 0 || n >= fewBytes {
		return ""
	}
	return fmt.Sprintf("%s has no unit, so it means %d bytes; write %[2]dM or %[2]dG for more", value, n)
}
