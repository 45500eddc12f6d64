package chaos

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// innoDBError matches MariaDB's and MySQL's log lines about an error of InnoDB.
var innoDBError = regexp.MustCompile(`\[ERROR\] (InnoDB:|\[MY-\d+\] \[InnoDB\]).*`)

// innoDBAborted matches the line with which either server gives up the start of InnoDB.
var innoDBAborted = regexp.MustCompile(`Plugin initialization aborted|Failed to initialize DD Storage Engine`)

// failedRecovery returns InnoDB's first error in a start that InnoDB has aborted. It returns "" if the log has no such start.
func failedRecovery(log string) string {
	starts := strings.Split(log, "\n--- ") // the fleet writes that line before each start
	for _, start := range starts[1:] {
		if innoDBAborted.MatchString(start) {
			return innoDBError.FindString(start)
		}
	}
	return ""
}

// recoveryLines is the end of a server's log that is searched for a failed recovery. It holds several starts.
const recoveryLines = 200

// nameFailedRecoveries puts each server whose InnoDB cannot start at the head of a failed run's problems, because the violations
// that follow from a missing server would point at zero. The verdict and the other problems stay.
func (r *Run) nameFailedRecoveries() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range r.Data.Hosts {
		if cause := failedRecovery(h.LogTail(recoveryLines)); cause != "" {
			h.unrecovered = true
			r.problems = slices.Insert(r.problems, 0,
				fmt.Sprintf("%s could not start, because the server's own crash recovery failed; its data directory is kept: %s", h.Name(), cause))
		}
	}
}
