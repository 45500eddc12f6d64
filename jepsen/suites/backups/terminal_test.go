package backups

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

func TestClosedTerminal(t *testing.T) {
	fleet.Variant(t, "TestRestore")
	closeTerminals(newScene(t, 1, "--backup-continuous", "--backup-exclusive"))
}

func TestMySQLClosedTerminal(t *testing.T) {
	fleet.Variant(t, "TestMySQLBackups")
	closeTerminals(newMySQLScene(t, 1, "--backup-continuous", "--backup-exclusive"))
}

func closeTerminals(s *scene) {
	s.sql(0, "CREATE TABLE app.kept (n INT PRIMARY KEY)", "INSERT INTO app.kept VALUES (1)")
	s.archived(0) // the agent knows its group
	s.step("a cancelled backup leaves no lock", func(s *scene) {
		reached, release := s.relay.hold("PUT", "/parts/")
		defer release()
		s.awaitZeroctl("backup", "create", group, "--no-wait")
		s.await(reached)
		s.comesToSay("status", "to cancel: zeroctl backup cancel "+group)
		result := s.zeroctl("backup", "cancel", group)
		s.must(expect(result.Code == 0, "%+v", result))
		s.sql(0, "SET lock_wait_timeout = 1", "ALTER TABLE app.kept ADD v INT")
		s.comesToSay("work", ": cancelled")
		s.must(expect(len(s.survey("list").Backups) == 0, "the backup is listed"))
	})
	s.fullBackup()
	s.archived(0)
	s.step("a restore", func(s *scene) {
		reached, release := s.relay.hold("GET", "/parts/")
		hangUp, outcome := s.onTerminal(s.tableArgs("--dir", filepath.Join(s.TempDir(), "restored"))...)
		s.await(reached)
		hangUp()
		release()
		outcome("backup restore: done")
	})
}

// onTerminal starts zeroctl on a terminal of its own. outcome asks from another process, which has no identity for the keepers.
func (s *scene) onTerminal(args ...string) (hangUp func(), outcome func(want string)) {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	s.must(err)
	number, err := unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN)
	s.must(errors.Join(err, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)))
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	s.must(err)
	home := s.TempDir()
	zeroctl := func(args ...string) *exec.Cmd {
		start := []string{"--default-signal=HUP", "HOME=" + home, filepath.Join(s.bin, "zeroctl"), "--keepers", s.fleet.KeeperAddrs()}
		return exec.CommandContext(s.Context(), "env", append(start, args...)...)
	}
	cmd := zeroctl(args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	s.must(errors.Join(cmd.Start(), terminal.Close()))
	return func() { s.must(keyboard.Close()) }, func(want string) {
		out, err := zeroctl("work", "--follow").CombinedOutput()
		s.Logf("%s", out)
		s.must(errors.Join(err, cmd.Wait(), expect(strings.Contains(string(out), want), "want %q", want)))
	}
}
