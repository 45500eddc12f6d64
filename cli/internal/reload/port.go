package reload

import (
	"net"
	"sync"
)

// Port is a listener that opens and closes while the process runs. One goroutine at a time uses it.
type Port struct {
	name      string
	ln        net.Listener // nil: closed
	accepting sync.WaitGroup
}

// Open makes the port the one of that name, which a predecessor may have left. serve returns when its listener is closed.
func (p *Port) Open(process *Process, name string, open func() (net.Listener, error), serve func(net.Listener)) error {
	if p.ln != nil && p.name == name {
		return nil
	}
	p.Close(process)
	ln, err := process.Listen(name, open)
	if err != nil {
		return err
	}
	p.name, p.ln = name, ln
	p.accepting.Go(func() { serve(ln) })
	return nil
}

// Close returns when serve has.
func (p *Port) Close(process *Process) {
	if p.ln != nil {
		process.Forget(p.name)
		_ = p.ln.Close() // a listener has nothing to flush
		p.accepting.Wait()
		p.ln = nil
	}
}
