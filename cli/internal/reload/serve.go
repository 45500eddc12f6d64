package reload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// readyTimeout bounds the start of a successor, which may have to wait for the end of a switch.
	readyTimeout = 45 * time.Second
	// settleTimeout bounds each wait after the point of no return.
	settleTimeout = 5 * time.Second
	// look is the pause between two looks at a part.
	look = 20 * time.Millisecond
)

// Daemon is what a reload needs of the daemon's frame.
type Daemon struct {
	Log   hclog.Logger
	Ready func()           // this process serves
	Stop  func(why string) // as a signal does; it ends the context of Serve
	// HandOver gives up the frame's own port. pid is the new main process, or 0 if the service manager is not to follow.
	HandOver func(pid int)
	// Drain is how long a predecessor serves its sessions.
	Drain time.Duration
}

// Serve starts the parts, and serves reloads. It returns when the daemon must stop: ctx has ended, a start has failed,
// or a successor has the ports and nothing keeps this process any more.
func (p *Process) Serve(ctx context.Context, d Daemon) error {
	if !p.Succeeds() && !p.offer.Notifies {
		p.signalForwarder = newSignalForwarder(p.dir)
	}
	if p.Succeeds() {
		if err := p.awaitTurn(ctx, d.Log); err != nil || ctx.Err() != nil {
			return p.Report(err)
		}
	}
	if err := p.start(); err != nil {
		return p.Report(err)
	}
	ln, err := p.listenControl(ctx)
	p.closeUnused()
	d.Ready()
	p.tellPredecessor(ctx)
	if err != nil {
		d.Log.Warn("this process cannot be reloaded, because it has no socket in its data directory", "error", err)
		<-ctx.Done()
		return nil
	}
	c := serveControl(ln, d)
	for {
		select {
		case <-ctx.Done():
			if err := p.removeControl(); err != nil {
				d.Log.Debug("the socket for reloads stays", "error", err)
			}
			c.close()
			return nil
		case caller := <-c.reloads:
			answer, handed := p.reload(ctx, d, c)
			if err := errors.Join(caller.send(answer), caller.Close()); err != nil {
				d.Log.Debug("nobody waits for the reload's outcome", "error", err)
			}
			if handed {
				return p.drain(ctx, d)
			}
		}
	}
}

// awaitTurn returns nil when this process may take over, or ctx has ended.
func (p *Process) awaitTurn(ctx context.Context, log hclog.Logger) error {
	waiting, turn := context.WithCancel(ctx)
	var reading sync.WaitGroup
	reading.Go(func() {
		defer turn()
		if m, err := p.importRecords(log); m.Say != sayGo && waiting.Err() == nil {
			log.Warn("the old process has ended during the reload: taking over", "error", err)
		}
	})
	defer func() {
		turn()
		for ended := whenDone(&reading); ; { // the reader may not have set its own deadline yet
			_ = p.predecessor.SetReadDeadline(time.Now()) // it fails only for a closed connection
			select {
			case <-ended:
				return
			case <-time.After(look):
			}
		}
	}()
	for began := time.Now(); ; {
		err := p.ready(waiting)
		switch {
		case waiting.Err() != nil:
			return nil
		case err == nil:
			_ = p.predecessor.send(message{Say: sayReady, Imports: true}) // the reader notices a predecessor's end
			<-waiting.Done()
			return nil
		case errors.Is(err, ErrHopeless):
			return err
		case time.Since(began) > readyTimeout-settleTimeout:
			return fmt.Errorf("not ready after %v: %w", readyTimeout-settleTimeout, err)
		}
		wait.Sleep(waiting, look)
	}
}

func whenDone(wg *sync.WaitGroup) <-chan struct{} {
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	return done
}

func (p *Process) ready(ctx context.Context) error {
	for _, part := range p.parts {
		if part.Ready == nil {
			continue
		}
		if err := part.Ready(ctx, p.offer.Writable); err != nil {
			return err
		}
	}
	return nil
}

func (p *Process) start() error {
	p.ownPaths(true)
	for _, part := range p.parts {
		if part.Start == nil {
			continue
		}
		if err := part.Start(); err != nil {
			return err
		}
	}
	return nil
}

// closeUnused closes the inherited ports that are not in the settings.
func (p *Process) closeUnused() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, file := range p.inherited {
		_ = file.Close() // a listener has nothing to flush
	}
	clear(p.inherited)
}

// tellPredecessor tells a predecessor how far this process is. A dead predecessor needs no word.
func (p *Process) tellPredecessor(ctx context.Context) {
	if !p.Succeeds() {
		return
	}
	close(p.serving)
	defer p.predecessor.Close()
	_ = p.predecessor.send(message{Say: sayServing})
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	for _, part := range p.parts {
		for part.Settled != nil && !part.Settled() && wait.Sleep(ctx, look) {
		}
	}
	_ = p.predecessor.send(message{Say: saySettled})
}

// reload runs one reload. handed reports that this process has given its ports away.
func (p *Process) reload(ctx context.Context, d Daemon, c *control) (answer message, handed bool) {
	d.Log.Info("reloading", "program", p.program)
	s, err := p.prepare(ctx)
	if err != nil {
		d.Log.Error("the reload failed, and this process goes on", "error", err)
		return message{Say: sayFailed, Text: "the reload failed, and the running process goes on: " + err.Error()}, false
	}
	defer s.close()
	p.ownPaths(false)
	p.each(func(part Part) func() { return part.Release })
	c.close()
	if err := p.unlock(); err != nil {
		d.Log.Warn("cannot close the lock of the data directory", "error", err)
	}
	if p.offer.Notifies {
		d.HandOver(s.Pid)
	} else {
		d.HandOver(0)
	}
	if p.signalForwarder != nil {
		p.signalForwarder.begin(s.Pid)
	}
	err = errors.Join(s.peer.send(message{Say: sayGo}), s.expect(sayServing, 2*settleTimeout))
	p.each(func(part Part) func() { return part.Retire })
	if err == nil {
		err = s.expect(saySettled, 2*settleTimeout)
	}
	if err != nil {
		d.Log.Error("the new process has the ports, and does not confirm that it serves", "pid", s.Pid, "error", err)
		return message{Say: sayFailed, Text: fmt.Sprintf("the new process %d has the ports, and does not confirm that it serves: %v", s.Pid, err)}, true
	}
	d.Log.Info("a new process has the ports: serving the remaining sessions", "pid", s.Pid, "at-most", d.Drain)
	return message{Say: sayDone, PID: s.Pid}, true
}

func (p *Process) each(step func(Part) func()) {
	for _, part := range p.parts {
		if f := step(part); f != nil {
			f()
		}
	}
}

func (p *Process) check() error {
	for _, part := range p.parts {
		if part.Check == nil {
			continue
		}
		if err := part.Check(); err != nil {
			return err
		}
	}
	return nil
}

// prepare returns a successor that is ready. After an error everything is as before.
func (p *Process) prepare(ctx context.Context) (_ *successor, err error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	o := offer{Identity: p.identity, Notifies: p.offer.Notifies}
	for _, part := range p.parts {
		if part.Writable != nil {
			o.Writable = append(o.Writable, part.Writable()...)
		}
		if part.Pause != nil {
			resume := part.Pause()
			defer func() {
				if err != nil {
					err = errors.Join(err, resume())
				}
			}()
		}
	}
	s, err := p.spawn(o)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", p.program, err)
	}
	keep := context.AfterFunc(ctx, s.terminate)
	if err = s.expect(sayReady, readyTimeout); err == nil {
		err = errors.Join(p.exportRecords(s), p.check())
	}
	if !keep() {
		err = errors.New("the running process was told to stop")
	}
	if err != nil {
		s.abort()
		return nil, err
	}
	return s, nil
}

// drain waits until the sessions have ended, or must end.
func (p *Process) drain(ctx context.Context, d Daemon) error {
	watching, cancel := context.WithTimeout(ctx, d.Drain)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	orphaned := make(chan struct{})
	running.Go(func() {
		watch(watching, p.dir, nil, func(int) {})
		if watching.Err() == nil {
			close(orphaned)
		}
	})
	for {
		busy, err := p.busy()
		select {
		case <-orphaned:
			d.Stop("no process has the ports any more")
			return nil
		default:
		}
		switch {
		case busy == 0:
			d.Stop("the last session has ended")
			return nil
		case err != nil:
			d.Stop(err.Error())
			return nil
		case !wait.Sleep(watching, 5*look):
			d.Stop("the time for the remaining sessions is over")
			return nil
		}
	}
}

func (p *Process) busy() (sum int, err error) {
	for _, part := range p.parts {
		if part.Busy != nil {
			n, failure := part.Busy()
			sum, err = sum+n, errors.Join(err, failure)
		}
	}
	return sum, err
}
