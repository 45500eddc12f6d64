package backup

// openLog opens a plain file of MariaDB.
func openLog(path string, committed int64) (*logFile, error) {
	return logFacts{}.open(path, committed, nil)
}
