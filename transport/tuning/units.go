package tuning

import (
	"fmt"
	"slices"
	"strings"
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

// Doubt says how a valid value is read if hardly anyone means that, and otherwise returns "".
func Doubt(name, value string) string {
	n, _ := Number(value)
	bare := strings.Trim(value, "0123456789") == ""
	inBytes := table[name].kind == memory || slices.Contains(otherSizes, name)
	switch unit := timeUnit(name); {
	case n == 0:
	case unit != "" && !bare:
		return fmt.Sprintf("%s means %d %s, because the server reads the letter as that of a size; write the number of %[3]s", value, n, unit)
	case inBytes && bare && n < fewBytes:
		return fmt.Sprintf("%s has no unit, so it means %d bytes; write %[2]dM or %[2]dG for more", value, n)
	}
	return ""
}
