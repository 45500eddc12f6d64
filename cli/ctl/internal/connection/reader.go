package connection

import (
	"context"
	"time"
)

// Reader makes the reads that the commands and the console share: the keepers' own status, and the proxies' digests
// and sessions. It is safe for concurrent use if its two functions are.
type Reader struct {
	keepers  []string      // --keepers
	recalled []string      // those of them that are members, or once were
	Timeout  time.Duration // of one request
	Connect  func() (Keepers, error)
	Progress func(format string, args ...any) (done func())
}

// Reader returns a command's Reader, which connects on first use and draws progress on a terminal.
func (c *Conn) Reader() Reader {
	return Reader{keepers: c.Endpoints, recalled: c.network.Recalled, Timeout: c.Timeout, Connect: c.Connect, Progress: c.printer.Progress}
}

// Read sends a query within Timeout.
func (fr Reader) Read(ctx context.Context, name string, in, out any) error {
	client, err := fr.Connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, fr.Timeout)
	defer cancel()
	defer fr.Progress("waiting for the keepers")()
	return client.Read(ctx, name, in, out)
}
