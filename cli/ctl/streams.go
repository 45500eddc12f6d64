package ctl

import (
	"io"

	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
)

// Streams holds a command's input, output and environment.
type Streams struct {
	In             io.Reader
	Out, Err       io.Writer
	InTTY          bool
	OutTTY, ErrTTY bool
	LookupEnv      func(string) (string, bool)
}

// ProcessStreams returns the streams of this process.
func ProcessStreams() Streams { return Streams(terminal.ProcessStreams()) }

// Operator returns user@host, which the keepers record as the requester.
func Operator() string { return terminal.Operator() }
