package series

import "strings"

// LogsInInnoDB judges a value of binlog_storage_engine, which exists from MariaDB 12.3 on. zero cannot read such a binary log.
func LogsInInnoDB(engine string) bool { return strings.EqualFold(engine, "innodb") }
