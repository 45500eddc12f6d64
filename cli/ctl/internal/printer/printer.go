package printer

import (
	"errors"
	"fmt"
	"io"

	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

// Formats of -o.
const (
	Table = "table"
	JSON  = "json"
)

// Output is an answer in both output formats. A non-nil Err becomes the JSON member "error" and sets the exit code.
type Output struct {
	JSON any                // marshals to an object
	Text func(*text.Writer) // for people
	Err  error
}

// Printer writes the answers, errors, remarks and progress of one run.
type Printer struct {
	Format string // Table or JSON

	streams terminal.Streams
	busy    bool // progress is shown
	names   serverNames
}

// New returns a Printer for the format Table or JSON.
func New(streams terminal.Streams, format string) *Printer {
	return &Printer{Format: format, streams: streams}
}

// Redirected returns a copy with other streams and another format. The copy draws no progress if p is showing some.
func (p *Printer) Redirected(streams terminal.Streams, format string) *Printer {
	return &Printer{Format: format, streams: streams, busy: p.busy}
}

// SetStreams replaces the streams for answers and for remarks.
func (p *Printer) SetStreams(out, err io.Writer) { p.streams.Out, p.streams.Err = out, err }

// Stderr returns the stream for logs.
func (p *Printer) Stderr() io.Writer { return p.streams.Err }

// Failure prints the error that ends a command, unless it is a ShownError.
func (p *Printer) Failure(err error) {
	if _, shown := errors.AsType[*ShownError](err); !shown {
		p.renderer().Failure(err)
	}
}

// Answer prints an output and returns its error.
func (p *Printer) Answer(v Output) error {
	if err := p.renderer().Answer(v); err != nil {
		return err
	}
	if v.Err == nil {
		return nil
	}
	if p.Format == JSON {
		return &ShownError{v.Err}
	}
	return v.Err
}

// Warn prints a warning on stderr, in either output format.
func (p *Printer) Warn(format string, args ...any) {
	fmt.Fprintln(p.streams.Err, "zeroctl: warning:", p.Line(fmt.Sprintf(format, args...)))
}

// Note prints a remark for people on stderr.
func (p *Printer) Note(format string, args ...any) {
	if p.Format != JSON {
		fmt.Fprintln(p.streams.Err, p.Line(fmt.Sprintf(format, args...)))
	}
}

// Done prints a confirmation, such as "proxy p1 activated".
func (p *Printer) Done(kind, name, what string) error {
	return p.Answer(Output{
		JSON: map[string]string{kind: name, "result": what},
		Text: func(t *text.Writer) { t.Line("%s %s %s", kind, name, what) },
	})
}

// ShownError is an error that the answer has shown already.
type ShownError struct{ Err error }
