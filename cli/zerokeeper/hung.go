package main

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// exitDiskHung (EX_IOERR) is the exit code after a disk hang. A supervisor should restart the keeper.
const exitDiskHung = 74

// hungGrace bounds closing the servers, and then logging, which may use the hung disk.
const hungGrace = 2 * time.Second

// processEnd is how the process ends.
type processEnd struct {
	hung atomic.Bool
	exit func(code int) // of the process
}

// code overrides daemon.Main's exit code if the disk hung.
func (e *processEnd) code(frame int) int {
	if e.hung.Load() {
		return exitDiskHung
	}
	return frame
}

// abandon shuts down without waiting for the disk. A thread stuck in the kernel keeps the sockets open even after
// exit, so abandon closes them first. Otherwise clients and keepers would wait for answers. A timer ends the
// process if a later step, such as logging, hangs too.
func (e *processEnd) abandon(port io.Closer, stopServing context.CancelFunc, servers *sync.WaitGroup) {
	e.hung.Store(true)
	time.AfterFunc(2*hungGrace, func() { e.exit(exitDiskHung) })
	_ = port.Close() // the process is exiting, and logging may hang
	stopServing()
	ended := make(chan struct{})
	go func() {
		servers.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(hungGrace):
	}
}
