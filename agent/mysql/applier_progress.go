package mysql

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
)

// effort returns a counter that rises while the applier works, even inside a long transaction that moves no position.
// The counter is the applier's processor time, or the changed rows if the process is not visible.
func (s *Server) effort(ctx context.Context, c *session) (uint64, error) {
	p, err := s.Attach(ctx, "")
	if err != nil {
		return c.rowsChanged(ctx)
	}
	threads, err := c.query(ctx, "look for the threads that apply", "SELECT TID FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Slave_SQL','Slave_worker')")
	if err != nil {
		return 0, err
	}
	var sum uint64
	for _, t := range threads {
		ticks, err := processorTime(fmt.Sprintf("/proc/%d/task/%s/stat", p.PID, t["TID"]))
		if err != nil { // thread ids differ in another PID namespace
			return c.rowsChanged(ctx)
		}
		sum += ticks
	}
	return sum, nil
}

// rowsChanged counts the rows changed by all sessions.
func (c *session) rowsChanged(ctx context.Context) (uint64, error) {
	all, err := c.settings(ctx, "read the rows changed", "SHOW GLOBAL STATUS WHERE Variable_name IN ('Handler_write','Handler_update','Handler_delete')")
	if err != nil {
		return 0, err
	}
	var sum uint64
	for name := range all {
		sum += all.uint(name)
	}
	return sum, nil
}

// processorTime returns a thread's processor time in clock ticks.
func processorTime(path string) (uint64, error) {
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
