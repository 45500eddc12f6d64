package terminal

import (
	"io"
	"os"
	"os/user"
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
func ProcessStreams() Streams {
	return Streams{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr,
		InTTY: isTerminal(os.Stdin), OutTTY: isTerminal(os.Stdout), ErrTTY: isTerminal(os.Stderr),
		LookupEnv: os.LookupEnv,
	}
}

// Color says whether a stream that is a terminal may be coloured
// (https://no-color.org).
func (s *Streams) Color(tty bool) bool {
	if !tty {
		return false
	}
	if none, ok := s.LookupEnv("NO_COLOR"); ok && none != "" {
		return false
	}
	term, _ := s.LookupEnv("TERM")
	return term != "dumb"
}

// Operator returns user@host, which the keepers record as the requester.
func Operator() string {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return name + "@" + host
}
