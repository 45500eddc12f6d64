package core

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A server that still counted as running would start again before the keepers' decision.
func TestDeadBeforeTheWatcherWakes(t *testing.T) {
	child := exec.CommandContext(t.Context(), "cat")
	input, err := child.StdinPipe()
	if err == nil {
		err = child.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	fd, err := pidfdOpen(child.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Cfg: Config{Socket: filepath.Join(t.TempDir(), "socket")}}
	s.processes.held = &heldProcess{fd: os.NewFile(uintptr(fd), "pidfd")}
	defer s.processes.held.fd.Close()
	if s.Dead(t.Context(), "") {
		t.Error("a running process counts as dead")
	}
	if err := input.Close(); err != nil {
		t.Fatal(err)
	}
	if err := child.Wait(); err != nil || !s.Dead(t.Context(), "") {
		t.Errorf("an ended process counts as running: %v", err)
	}
}
