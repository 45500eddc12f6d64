package app

import (
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
)

// App is what every command works with during one run of zeroctl.
type App struct {
	Streams terminal.Streams
	Printer *printer.Printer
	Conn    *connection.Conn
	Now     func() time.Time
}

// New returns an App with the default settings. It calls dial when a command first needs the keepers.
func New(streams terminal.Streams, dial connection.Dial, now func() time.Time) *App {
	p := printer.New(streams, printer.Table)
	return &App{Streams: streams, Printer: p, Conn: connection.New(dial, p, streams.LookupEnv, now), Now: now}
}

// Redirected returns an App with other streams and another format, for a command that runs inside another one.
// The two share a client that a has opened already.
func (a *App) Redirected(streams terminal.Streams, format string) *App {
	p := a.Printer.Redirected(streams, format)
	return &App{Streams: streams, Printer: p, Conn: a.Conn.WithPrinter(p), Now: a.Now}
}
