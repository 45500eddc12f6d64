package mailbox

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The login that the ports with TLS demand.
const (
	User     = "zero"
	Password = "mail-password"
)

//go:embed server.py
var script string

// Server is a running mail server.
type Server struct {
	Plain, StartTLS, TLS string // host:port
	CA                   string // PEM

	t   testing.TB
	dir string
}

// Mail is a decoded mail.
type Mail struct {
	To      []string // of the envelope
	Headers map[string]string
	Body    string
}

// Start listens on an IPv4 address until the test ends.
func Start(t testing.TB, ip string) *Server {
	t.Helper()
	s := &Server{t: t, dir: t.TempDir()}
	var log bytes.Buffer
	cmd := exec.Command("/usr/bin/python3", "-c", script, ip, User, Password)
	cmd.Dir, cmd.Stderr = s.dir, &log
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Errorf("the mail server: %v\n%s", err, &log)
		}
	})
	if err := json.NewDecoder(out).Decode(s); err != nil {
		t.Fatalf("the mail server did not start, and .ci/deps.sh --more installs it: %v", err)
	}
	return s
}

// Mails returns all that has arrived, in order.
func (s *Server) Mails() (list []Mail) {
	s.t.Helper()
	content, err := os.ReadFile(filepath.Join(s.dir, "mails"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.t.Fatal(err)
	}
	for line := range bytes.Lines(content[:bytes.LastIndexByte(content, '\n')+1]) {
		var m Mail
		if err := json.Unmarshal(line, &m); err != nil {
			s.t.Fatal(err)
		}
		list = append(list, m)
	}
	return list
}
