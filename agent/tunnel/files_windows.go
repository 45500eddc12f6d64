package tunnel

// fileLimit returns the number of local ports that Windows offers by default. A process has far more handles.
func fileLimit() (uint64, error) { return 16384, nil }
