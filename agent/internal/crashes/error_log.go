package crashes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/zerokeeper/zero/agent/internal/fileowner"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/durable"
)

const (
	// tailBytes holds the whole report that a server prints after a fatal signal.
	tailBytes = 16 << 10
	// journalLimit bounds what the journal adds to a server's restart.
	journalLimit = 2 * time.Second
	sourceFile   = "source.json"
)

// source says where a server writes its errors. It is stored, because a dead server cannot be asked.
type source struct {
	File  string `json:"file,omitempty"`
	Owner int    `json:"owner,omitempty"` // of File
	Unit  string `json:"unit,omitempty"`
}

func (d Dir) source() (s source, _ error) {
	_, err := durable.ReadJSON(d.path(sourceFile), &s)
	return s, err
}

// sourceOf examines a running server. MariaDB and MySQL both make log_error their standard error.
func sourceOf(pid int) (s source, err error) {
	stderr := fmt.Sprintf("/proc/%d/fd/2", pid)
	info, err := os.Stat(stderr)
	if err != nil {
		return s, err
	}
	if info.Mode().IsRegular() {
		s.Owner, _ = fileowner.Of(info)
		s.File, err = os.Readlink(stderr)
	}
	if err == nil {
		s.Unit, err = drill.UnitOf(pid)
	}
	return s, err
}

// Output is the file in which zeroagent supervise keeps the server's last output.
func (d Dir) Output() string { return statefile.ServerOutput.In(string(d)).Path() }

func (d Dir) tail(ctx context.Context, from source) (log api.ErrorLog) {
	var text []byte
	_, err := os.Stat(d.Output())
	supervised := !errors.Is(err, fs.ErrNotExist)
	switch {
	case from.File != "":
		log.Source = from.File
		text, err = endOfFile(from.File, from.Owner)
	case supervised:
		log.Source = "the server's output"
		text, err = endOfFile(d.Output(), os.Geteuid())
	case from.Unit != "":
		log.Source = "the journal of " + from.Unit
		text, err = endOfJournal(ctx, from.Unit)
	default:
		err = errors.New("the agent has not seen the server write its errors to a file or the journal: set log_error")
	}
	if err != nil {
		log.Problem = err.Error()
	}
	log.Text = lastLines(string(text))
	return log
}

// endOfFile insists on the owner, because the agent is root, and the server's user could put a link in the log's place.
func endOfFile(path string, owner int) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if uid, _ := fileowner.Of(info); uid != owner || !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is no longer a file of user %d", path, owner)
	}
	return io.ReadAll(io.NewSectionReader(f, max(info.Size()-tailBytes-1, 0), tailBytes+1))
}

func endOfJournal(ctx context.Context, unit string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, journalLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "journalctl", "--unit="+unit, "--lines=200", "--output=cat", "--no-pager", "--quiet")
	cmd.Env, cmd.WaitDelay = []string{}, time.Second // without the agent's NOTIFY_SOCKET
	text, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("journalctl: %w", err)
	}
	return text, err
}

// lastLines returns the whole lines among the last tailBytes, as plain text.
func lastLines(text string) string {
	if len(text) > tailBytes {
		text = text[len(text)-tailBytes:]
		if _, rest, _ := strings.Cut(text, "\n"); rest != "" {
			text = rest
		}
	}
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\t' || unicode.IsPrint(r) && r != unicode.ReplacementChar {
			return r
		}
		return '?'
	}, text)
}
