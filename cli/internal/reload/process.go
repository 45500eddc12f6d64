package reload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/zerokeeper/zero/transport/durable"
)

const (
	variable = "ZEROPROXY_HANDOVER"
	// firstFile is the descriptor of the socket to the predecessor.
	firstFile = 3
	// The names of the files that are no ports.
	lockFile, controlFile = "lock", "control"
)

// offer is what a successor learns at its start.
type offer struct {
	Files    []string `json:"files"`
	Identity string   `json:"identity"` // the settings that a reload cannot change
	Writable []string `json:"writable"` // see Part.Writable
	Notifies bool     `json:"notifies"` // a service manager follows MAINPID
}

// Part is one side of the daemon in a reload. Every function may be nil.
type Part struct {
	// Check refuses a reload.
	Check func() error
	// Writable names what the successor must be able to do before it takes over.
	Writable func() []string
	// Pause stops what must not change while a successor starts. resume follows a failure.
	Pause func() (resume func() error)
	// Export returns what the successor must know and no disk may hold, in records of up to 8 KiB. Import takes one there.
	Export func() []string
	Import func(record string) error
	// Release ends all writes to the data directory.
	Release func()
	// Retire closes the ports that are still open. The successor accepts by then.
	Retire func()
	// Busy counts what keeps a predecessor running. An error means that it cannot serve any more.
	Busy func() (int, error)

	// Ready returns nil when a successor could take over. It is asked again, unless the error is ErrHopeless.
	Ready func(ctx context.Context, writable []string) error
	// Start begins to accept, and to write to the data directory. It also runs in a process without a predecessor.
	Start func() error
	// Settled reports whether the others know the successor as such.
	Settled func() bool
}

// ErrHopeless marks an error of Part.Ready that waiting does not mend.
var ErrHopeless = errors.New("cannot take over")

// Process is this process among its predecessors and successors.
type Process struct {
	program     string // as it was called, so that a new file or link counts
	offer       offer
	predecessor *peer // nil: none
	serving     chan struct{}
	parts       []Part

	dir, identity string
	lock          interface {
		syscall.Conn
		Close() error
	}
	signalForwarder *signalForwarder // nil unless this process must outlive its successors

	mu        sync.Mutex
	inherited map[string]*os.File
	ports     map[string]net.Listener
}

// Begin takes what a predecessor has passed. Call it once, before anything opens a file.
func Begin() (*Process, error) {
	p := &Process{serving: make(chan struct{}), inherited: map[string]*os.File{}, ports: map[string]net.Listener{}, program: os.Args[0]}
	if found, err := exec.LookPath(p.program); err == nil {
		p.program = found
	}
	text, inherits := os.LookupEnv(variable)
	if !inherits {
		close(p.serving)
		// The first process of a container takes all others with it, whoever follows MAINPID.
		p.offer.Notifies = os.Getenv("NOTIFY_SOCKET") != "" && os.Getpid() != 1
		return p, nil
	}
	if err := errors.Join(json.Unmarshal([]byte(text), &p.offer), os.Unsetenv(variable)); err != nil {
		return nil, fmt.Errorf("read %s, which only a reload may set: %w", variable, err)
	}
	for i, name := range p.offer.Files {
		syscall.CloseOnExec(firstFile + 1 + i)
		p.inherited[name] = os.NewFile(uintptr(firstFile+1+i), name)
	}
	var err error
	if p.predecessor, err = peerOf(firstFile); err != nil {
		return nil, fmt.Errorf("%s is set, and no process reloads: %w", variable, err)
	}
	return p, nil
}

// peerOf owns fd.
func peerOf(fd int) (*peer, error) {
	file := os.NewFile(uintptr(fd), "reload")
	defer file.Close()
	conn, err := net.FileConn(file)
	if err != nil {
		return nil, err
	}
	return newPeer(conn), nil
}

// Succeeds reports whether a reload has started this process.
func (p *Process) Succeeds() bool { return p.predecessor != nil }

// Add adds a part. Call it before Serve.
func (p *Process) Add(part Part) { p.parts = append(p.parts, part) }

// Report tells the predecessor, if one waits, why this process fails. It returns err.
func (p *Process) Report(err error) error {
	if err != nil && p != nil && p.Succeeds() {
		_ = p.predecessor.send(message{Say: sayFailed, Text: err.Error()}) // the log has the error too
	}
	return err
}

func (p *Process) take(name string) *os.File {
	p.mu.Lock()
	defer p.mu.Unlock()
	file := p.inherited[name]
	delete(p.inherited, name)
	return file
}

// Lock locks the data directory, or shares the predecessor's lock. identity holds the other settings that a reload cannot change.
func (p *Process) Lock(dir, identity string) (unlock func() error, err error) {
	if p.dir, err = filepath.Abs(dir); err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	p.identity = identity + " --data " + p.dir
	switch file := p.take(lockFile); {
	case !p.Succeeds():
		if p.lock, err = durable.Lock(dir); err != nil {
			return nil, err
		}
	case file == nil || p.identity != p.offer.Identity:
		return nil, fmt.Errorf("a reload cannot change %q to %q: that needs a restart", p.offer.Identity, p.identity)
	default:
		p.lock = file
	}
	return p.unlock, nil
}

// unlock closes this process's copy. The lock ends with the last copy.
func (p *Process) unlock() error {
	lock := p.lock
	p.lock = nil
	if lock == nil {
		return nil
	}
	return lock.Close()
}

// Listen returns the predecessor's port of that name, or else opens one. The name must change with the address.
// The caller accepts only from Part.Start on, and closes the listener in Part.Release or Part.Retire.
func (p *Process) Listen(name string, open func() (net.Listener, error)) (net.Listener, error) {
	return p.ListenAs(name, open, func(ln net.Listener) (net.Listener, error) { return ln, nil })
}

// ListenAs is Listen for a listener of another type, which adopt makes of an inherited one.
func (p *Process) ListenAs(name string, open func() (net.Listener, error), adopt func(net.Listener) (net.Listener, error)) (ln net.Listener, err error) {
	if file := p.take(name); file == nil {
		ln, err = open()
	} else {
		defer file.Close()
		if ln, err = net.FileListener(file); err == nil {
			ln, err = adopt(ln)
		}
	}
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ports[name] = ln
	return ln, nil
}

// Forget keeps a port from successors. Call it before closing the port for good.
func (p *Process) Forget(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.ports, name)
}

// ownPaths decides whether closing a unix socket removes its file. Only the process that has the ports may do that.
func (p *Process) ownPaths(own bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, ln := range p.ports {
		if socket, ok := ln.(*net.UnixListener); ok && name != controlFile {
			socket.SetUnlinkOnClose(own)
		}
	}
}

// Defer returns a listener that accepts only once this process has the ports, for a server that starts earlier.
func (p *Process) Defer(ln net.Listener) net.Listener {
	closed := make(chan struct{})
	return &deferredListener{ln, p.serving, closed, sync.OnceValue(func() error { close(closed); return ln.Close() })}
}

type deferredListener struct {
	net.Listener
	serving, closed <-chan struct{}
	close           func() error
}

func (d *deferredListener) Accept() (net.Conn, error) {
	select {
	case <-d.serving:
		return d.Listener.Accept()
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

func (d *deferredListener) Close() error { return d.close() }
