package ctl

import (
	"context"
	"time"
)

// fleetReader makes the reads that the commands and the console share: the keepers' own status, and the proxies' digests
// and sessions. It is safe for concurrent use if its two functions are.
type fleetReader struct {
	keepers  []string      // --keepers
	recalled []string      // those of keepers that are members, or once were
	timeout  time.Duration // of one request
	connect  func() (Keepers, error)
	progress func(format string, args ...any) (done func())
}

// reader returns a command's fleetReader, which connects on first use and draws progress on a terminal.
func (a *app) reader() fleetReader {
	return fleetReader{keepers: a.keepers, recalled: a.network.Recalled, timeout: a.timeout, connect: a.connect, progress: a.progress}
}

// read sends a query within --timeout.
func (a *app) read(ctx context.Context, name string, in, out any) error {
	return a.reader().read(ctx, name, in, out)
}

func (fr fleetReader) read(ctx context.Context, name string, in, out any) error {
	client, err := fr.connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, fr.timeout)
	defer cancel()
	defer fr.progress("waiting for the keepers")()
	return client.Read(ctx, name, in, out)
}
