package logs

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// server holds a log open, as a database server does.
type server struct {
	*testing.T
	path string
	file *os.File
	fail error
}

func (s *server) TextLogs(context.Context) (string, []string, error) {
	return filepath.Dir(s.path), []string{s.path}, nil
}

func (s *server) ReopenLogs(context.Context) (err error) {
	if s.fail != nil {
		return s.fail
	}
	s.file.Close()
	s.file, err = os.OpenFile(s.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	return err
}

func (s *server) ok(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *server) write(text string) {
	_, err := s.file.WriteString(text)
	s.ok(err)
}

func (s *server) has(want map[string]string) {
	s.Helper()
	got := map[string]string{}
	paths, err := filepath.Glob(s.path + "*")
	s.ok(err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		s.ok(err)
		got[filepath.Base(path)] = string(text)
	}
	if !maps.Equal(got, want) {
		s.Errorf("files %q, want %q", got, want)
	}
}

func start(t *testing.T) (*server, *Rotation) {
	s := &server{T: t, path: filepath.Join(t.TempDir(), "slow")}
	t.Cleanup(func() { s.file.Close() })
	r := New(Config{Server: s, Size: 2, Keep: 2, Paused: func() bool { return false }, Registry: prometheus.NewRegistry()})
	s.ok(r.look(t.Context()))
	return s, r
}

func TestRotation(t *testing.T) {
	s, r := start(t)
	s.ok(s.file.Chmod(0o660))
	for _, line := range "abcdefg" {
		s.write(string(line))
		s.ok(r.look(t.Context()))
	}
	s.has(map[string]string{"slow": "g", "slow.1": "ef", "slow.2": "cd"})
	if info, err := s.file.Stat(); err != nil || info.Mode() != 0o660 {
		t.Errorf("the new file: %v, %v", info, err)
	}
}

func TestFailedReopenLosesNothing(t *testing.T) {
	s, r := start(t)
	s.fail = errors.New("busy")
	for range 3 {
		s.write("ab")
		if err := r.look(t.Context()); !errors.Is(err, s.fail) {
			t.Fatal(err)
		}
	}
	s.fail = nil
	s.ok(r.look(t.Context()))
	s.write("c")
	s.has(map[string]string{"slow": "c", "slow.1": "ababab"})
}

func TestOtherFilesStay(t *testing.T) {
	s, r := start(t)
	s.write("abc")
	if r.rotate(s.path, uint32(os.Getuid())+1) == nil {
		t.Error("another user's file causes no error")
	}
	s.ok(os.Symlink(s.path, s.path+"-link"))
	s.ok(r.rotate(s.path+"-link", uint32(os.Getuid())))
	s.has(map[string]string{"slow": "abc", "slow-link": "abc"})
}
