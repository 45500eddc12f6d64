package lookup

import (
	"context"
	"io"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/transport/naming"
)

// namesTimeout bounds how long an answer waits for the names in it.
const namesTimeout = 3 * time.Second

// ShowNames makes a command's text show servers by name. A command that has not called the keepers keeps the addresses,
// and so does one that cannot read the names.
func ShowNames(ctx context.Context, a *app.App) {
	a.Printer.ReadNames(func() (naming.Servers, bool) {
		if !a.Conn.Opened() {
			return nil, false
		}
		ctx, cancel := context.WithTimeout(ctx, namesTimeout)
		defer cancel()
		quiet := &app.App{Conn: a.Conn.WithPrinter(printer.New(terminal.Streams{Err: io.Discard}, printer.JSON))}
		agents, err := Agents(ctx, quiet)
		if err != nil {
			return nil, true
		}
		names := naming.New(agents, nil)
		if len(names) == len(agents) {
			return names, true
		}
		groups, err := Groups(ctx, quiet, "") // they decide between agents of one name
		if err != nil {
			return names, true
		}
		return naming.New(agents, groups), true
	})
}
