package printer

import (
	"io"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/naming"
)

// namesLife is how long a command that keeps running uses the names that it has read.
const namesLife = time.Minute

// serverNames reads the servers' names when a text first has an address.
type serverNames struct {
	mu    sync.Mutex
	read  func() (_ naming.Servers, asked bool) // nil: there is nobody to ask
	known naming.Servers
	at    time.Time
}

func (n *serverNames) of(address string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.read != nil && time.Since(n.at) > namesLife {
		names, asked := n.read()
		if asked {
			n.at = time.Now()
		}
		if names != nil {
			n.known = names
		}
	}
	return n.known.Of(address)
}

// ReadNames makes the text for people show servers by name. read returns nil if it has failed. With a nil read, only the
// names that are known stay in use.
func (p *Printer) ReadNames(read func() (_ naming.Servers, asked bool)) {
	p.names.mu.Lock()
	defer p.names.mu.Unlock()
	p.names.read = read
}

// KnowNames spares the printer its own reading.
func (p *Printer) KnowNames(names naming.Servers) {
	p.names.mu.Lock()
	defer p.names.mu.Unlock()
	p.names.known, p.names.at = names, time.Now()
}

// Named replaces the servers' addresses in a text for people.
func (p *Printer) Named(s string) string {
	if p.Format == JSON {
		return s
	}
	return naming.Replace(s, p.names.of)
}

// Line returns one line for people, with names and without control characters.
func (p *Printer) Line(s string) string { return text.Printable(p.Named(s), false) }

// Writer returns a text.Writer that shows servers by name.
func (p *Printer) Writer(w io.Writer, color bool) *text.Writer {
	t := text.NewWriter(w, color)
	t.Named = p.Named
	return t
}
