package ctl

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// asZeroctl makes the test's process run zeroctl with the arguments in this variable, one on each line.
const asZeroctl = "TEST_AS_ZEROCTL"

func TestLoadOutlivesItsTerminal(t *testing.T) {
	if args := os.Getenv(asZeroctl); args != "" {
		os.Exit(Main(t.Context(), strings.Split(args, "\n"), ProcessStreams(), Dependencies{Now: time.Now}))
	}
	hangUpDuringLoad(t, testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--log-bin=binlog"}}))
}

func TestMySQLLoadOutlivesItsTerminal(t *testing.T) {
	testkit.NeedMySQL(t)
	hangUpDuringLoad(t, testkit.StartServer(t, testkit.ServerConfig{Programs: testkit.MySQL()}))
}

func hangUpDuringLoad(t *testing.T, db *testkit.Server) {
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	home := t.TempDir()
	t.Setenv("TMPDIR", home)
	dump := filepath.Join(home, "dump.sql")
	const sql = "CREATE DATABASE shop;\nUSE shop;\nCREATE TABLE t (n INT PRIMARY KEY);\nINSERT INTO t VALUES (GET_LOCK('halfway', 600));\nINSERT INTO t VALUES (2);\n"
	gate, err := db.DB().Conn(t.Context())
	check(err, os.WriteFile(dump, []byte(sql), 0o600))
	defer gate.Close()
	_, err = gate.ExecContext(t.Context(), "DO GET_LOCK('halfway', 0)")
	check(err)

	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	check(err)
	number, err := unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN)
	check(err, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	screen, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	load := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^TestLoadOutlivesItsTerminal$")
	load.Env = []string{"HOME=" + home, "TMPDIR=" + home, asZeroctl + "=load\n" + dump + "\n--socket\n" + db.Socket()}
	load.Stdin, load.Stdout, load.Stderr = screen, screen, screen
	load.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	check(load.Start(), screen.Close())

	testkit.Eventually(t, "the load is halfway", func() bool { return db.Exec(t.Context(), "SELECT * FROM shop.t") == nil })
	check(keyboard.Close())
	other := run{env: map[string]string{"HOME": home}}
	wantWork(t, other.do("work"), ExitOK, "load: running")
	_, err = gate.ExecContext(t.Context(), "DO RELEASE_LOCK('halfway')")
	check(err)
	wantWork(t, other.do("work", "--follow"), ExitOK, "load: done")
	check(load.Wait())
	if rows, err := db.Value(t.Context(), "SELECT COUNT(*) FROM shop.t"); rows != "2" {
		t.Errorf("%s rows, %v", rows, err)
	}
}
