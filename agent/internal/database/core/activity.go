package core

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"time"
)

// ClockTick is the unit of processor time in /proc.
const ClockTick = 10 * time.Millisecond

// Activity holds counters of a server's work since its start.
type Activity struct {
	At        time.Time
	Processor time.Duration
	Redo      int64 // bytes
}

// ProcessorTime returns a thread's processor time in clock ticks.
func ProcessorTime(path string) (uint64, error) {
	stat, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	// The name in parentheses may hold anything. utime and stime are the 12th and 13th fields after it.
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) < 13 {
		return 0, fmt.Errorf("%s: %d fields", path, len(fields))
	}
	user, err1 := strconv.ParseUint(string(fields[11]), 10, 64)
	system, err2 := strconv.ParseUint(string(fields[12]), 10, 64)
	if err1 != nil || err2 != nil {
		return 0, fmt.Errorf("%s: no processor time", path)
	}
	return user + system, nil
}
