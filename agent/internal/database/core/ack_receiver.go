package core

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

// A replica that returns after a partition makes MariaDB remove the replica's old dump thread. That removal blocks all logins
// while it waits for the semi-sync ACK receiver. But it does not wake the receiver, which sleeps in poll() on the old connections
// until TCP's next retransmission is answered with a reset. That can take as long as the partition did, and the primary would be
// killed as hung. No statement helps, because KILL waits for the same locks. So the agent interrupts the poll().

const (
	// sigSetXID is glibc's signal for setuid() in threads. Every thread handles it, and ignores it if another process sent it.
	// Later MariaDB releases have no handler for SIGUSR1.
	sigSetXID = syscall.Signal(33)
	// wakeLooks is how many checks wake the receiver after a replica's login. The removal begins shortly after that login.
	wakeLooks = 5
)

// endlessPoll matches /proc/PID/task/TID/syscall of a thread that polls without a timeout. Sessions always have a timeout.
var endlessPoll = map[string]*regexp.Regexp{
	"amd64": regexp.MustCompile(`^7 \S+ \S+ 0xf{8,} `), // poll
	"arm64": regexp.MustCompile(`^73 \S+ \S+ 0x0 `),    // ppoll
}[runtime.GOARCH]

// ackReceiver decides when the receiver is woken.
type ackReceiver struct {
	mu     sync.Mutex
	runs   bool   // the server was a MariaDB semi-sync source when it last answered
	logins uint64 // State.ReplicaLogins then
	left   int    // checks that still wake it
}

// due takes the result of one check. A server that does not answer may be blocked already.
func (a *ackReceiver) due(st State, err error) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		return a.runs
	}
	a.runs, a.left = st.Flavor == MariaDB && st.SemiSync.SourceEnabled, max(a.left-1, 0)
	if st.ReplicaLogins != a.logins {
		a.logins, a.left = st.ReplicaLogins, wakeLooks
	}
	return a.runs && a.left > 0
}

// wakeAckReceiver interrupts the receiver's poll(). The receiver then looks at its list of replicas, and polls again.
func (s *Server) wakeAckReceiver(ctx context.Context) error {
	if endlessPoll == nil {
		return fmt.Errorf("the system calls of %s are not known", runtime.GOARCH)
	}
	p, err := s.Attach(ctx, "")
	if err != nil {
		return err
	}
	dir := fmt.Sprintf("/proc/%d/task", p.PID)
	threads, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range threads {
		call, err := os.ReadFile(filepath.Join(dir, entry.Name(), "syscall"))
		if os.IsPermission(err) { // any other error means that the thread has ended
			return err
		}
		if thread, err := strconv.Atoi(entry.Name()); err == nil && thread != p.PID && endlessPoll.Match(call) { // the main thread accepts connections
			if err := wake(p, thread, sigSetXID); err != nil {
				return err
			}
		}
	}
	return nil
}
