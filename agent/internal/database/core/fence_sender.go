package core

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
)

// fenceSender is the comment behind a fence: the namespace and the id of the process that has sent it, and a text that tells it from
// that process's other fences. With the statement, it fits into the 100 characters of SHOW PROCESSLIST.
const fenceSender = " /* %d %d %s */"

// pidNamespace is 0 if it is not known.
var pidNamespace = sync.OnceValue(func() (number uint64) {
	link, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return 0
	}
	if _, err := fmt.Sscanf(link, "pid:[%d]", &number); err != nil {
		return 0
	}
	return number
})

func fenceComment(pid int) string {
	return fmt.Sprintf(fenceSender, pidNamespace(), pid, rand.Text()[:12])
}

// senderHasEnded reports whether the process that a fence's comment names is known to be gone. That of another container is not.
func senderHasEnded(comment string) bool {
	var (
		namespace uint64
		pid       int
		text      string
	)
	if _, err := fmt.Sscanf(comment, fenceSender, &namespace, &pid, &text); err != nil || namespace == 0 || namespace != pidNamespace() {
		return false
	}
	process, err := os.FindProcess(pid)
	if err != nil {
		return false
	}
	defer process.Release() // it only closes a handle
	return errors.Is(process.Signal(syscall.Signal(0)), os.ErrProcessDone)
}
