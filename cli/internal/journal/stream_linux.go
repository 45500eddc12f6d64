package journal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	// variable holds the device and inode of the stream that systemd has connected to the journal.
	variable = "JOURNAL_STREAM"
	// streamSocket takes new streams, as sd_journal_stream_fd(3) opens them.
	streamSocket = "/run/systemd/journal/stdout"
)

// Adapt returns a writer for the program's log entries if out is connected to the journal, and otherwise out.
// Each Write must be one whole entry.
func Adapt(program string, out io.Writer) io.Writer {
	file, ok := out.(*os.File)
	if id := os.Getenv(variable); !ok || id == "" || id != identify(file) {
		return out
	}
	// Go ends a program whose standard error is broken, unless it asks for SIGPIPE. Children would inherit signal.Ignore.
	signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE)
	return &stream{program: program, file: file, socket: streamSocket}
}

// identify returns the file's name in the form of JOURNAL_STREAM, or "" if the file is closed.
func identify(file *os.File) string {
	var stat unix.Stat_t
	if unix.Fstat(int(file.Fd()), &stat) != nil {
		return ""
	}
	return fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}

type stream struct {
	program, socket string

	mu   sync.Mutex
	file *os.File
	lost int // entries that journald did not take, since the last that it took
}

func (s *stream) Write(entry []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text := format(entry)
	if s.lost > 0 {
		text = fmt.Appendf(nil, "%slog entries were lost while journald was stopped: count=%d\n%s", priorities["warn"], s.lost, text)
	}
	_, err := s.file.Write(text)
	if errors.Is(err, unix.EPIPE) || errors.Is(err, unix.ECONNRESET) {
		if err = s.reopen(); err == nil {
			_, err = s.file.Write(text)
		}
	}
	if err != nil {
		s.lost++
		return 0, fmt.Errorf("write to the journal: %w", err)
	}
	s.lost = 0
	return len(entry), nil
}

// reopen puts a new stream on the file's descriptor, so that a panic and later children reach the journal too.
func (s *stream) reopen() error {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := unix.Connect(fd, &unix.SockaddrUnix{Name: s.socket}); err != nil { // a Unix socket connects or fails at once
		return err
	}
	// Identifier, unit, default priority, "lines have priorities", and no copies to syslog, kmsg or the console.
	if _, err := unix.Write(fd, []byte(s.program+"\n\n6\n1\n0\n0\n0\n")); err != nil {
		return err
	}
	if err := errors.Join(unix.SetNonblock(fd, false), unix.Dup3(fd, int(s.file.Fd()), 0)); err != nil {
		return err
	}
	return os.Setenv(variable, identify(s.file))
}
