package dbserver

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestAnOptionFileWithoutIncludedir(t *testing.T) {
	program, err := testkit.LookProgram("mariadbd")
	if err != nil {
		testkit.Missing(t, "mariadbd", err)
	}
	withoutIncludedir(t, program)
}

func TestMySQLOptionFileWithoutIncludedir(t *testing.T) {
	testkit.NeedMySQL(t)
	withoutIncludedir(t, testkit.MySQLProgram("mysqld"))
}

func withoutIncludedir(t *testing.T, program string) {
	file := filepath.Join(t.TempDir(), "my.cnf")
	args := []string{"--defaults-file=" + file, "--print-defaults"}
	s := Server{ServerID: "77", Domain: "0"}
	var later Process
	err := errors.Join(os.WriteFile(file, []byte("[mysqld]\nport=1"), 0o644),
		os.Mkdir(file+".d", 0o755), os.WriteFile(file+".d/unread.cnf", []byte("[mysqld]\nport=2\n"), 0o644),
		s.Process.findOptionDir(args), s.Process.Include(), s.Process.Include(), s.WriteReplication(nil), later.findOptionDir(args))
	if err != nil || later != (Process{OptionDir: s.Process.OptionDir}) {
		t.Fatalf("a later look finds %+v: %v", later, err)
	}
	out, err := exec.CommandContext(t.Context(), program, args...).Output()
	for option, want := range map[string]int{"--port=1 ": 1, "--port=2": 0, "--server_id=77": 1} {
		if err != nil || strings.Count(string(out), option) != want {
			t.Errorf("want %s %d times in %s (%v)", option, want, out, err)
		}
	}
}
