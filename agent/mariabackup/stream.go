package mariabackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/transport/sqlconn"
)

// WorkDir names a directory inside a data directory that is no database. A backup omits its subdirectories.
const WorkDir = ".zero-clone"

// Login names a server on this host, and an account with RELOAD, PROCESS and BINLOG MONITOR.
type Login struct {
	Socket   string // preferred to Address
	Address  string
	User     string
	Password func() (string, error)

	// CopyThreads is how many tables a backup reads at once; 0: one. All threads take turns on the stream with the redo log,
	// so more of them make it likelier that a server that takes writes overwrites redo before it is copied.
	CopyThreads int
}

var optionEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)

// optionFile returns the login as a file in memory. The password is thus neither on a disk nor on a command line.
func (l Login) optionFile(password string) (*os.File, error) {
	text := "[mariadb-backup]\n"
	add := func(name, value string) { text += name + `="` + optionEscapes.Replace(value) + "\"\n" }
	add("user", l.User)
	add("password", password)
	if l.Socket != "" {
		add("socket", l.Socket)
	} else {
		host, port, err := net.SplitHostPort(l.Address)
		if err != nil {
			return nil, err
		}
		add("protocol", "tcp")
		add("host", host)
		add("port", port)
	}
	fd, err := unix.MemfdCreate("login", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create an option file in memory: %w", err)
	}
	f := os.NewFile(uintptr(fd), "login")
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Chmod(0o600)); err != nil { // the program ignores a file that everybody may write
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// flushLimit bounds flush, which waits for no running statement.
const flushLimit = 5 * time.Minute

// flush closes the server's idle tables. When replication fills an empty Aria table, MariaDB 10.11.14 keeps the last rows
// only in memory until the table closes. mariadb-backup silently omits those rows.
func (l Login) flush(ctx context.Context, password string) error {
	db, err := sqlconn.Open(sqlconn.Config(l.User, password, l.Socket, l.Address))
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, cancel := context.WithTimeout(ctx, flushLimit)
	defer cancel()
	if _, err := db.ExecContext(ctx, "FLUSH LOCAL TABLES"); err != nil {
		return fmt.Errorf("flush the tables for mariadb-backup: %w", cmp.Or(context.Cause(ctx), err))
	}
	return nil
}

// Hurried is a writer that wants to know when the server's clients begin to wait for it.
type Hurried interface {
	// Hurry is called, concurrently with Write, before the backup blocks any statement.
	Hurry()
}

// stages follows the locks in mariadb-backup's messages.
type stages struct{ started bool }

// blockClients reports whether a line announces a lock for which clients wait. Older versions take all locks after the
// copy of InnoDB. Newer versions print the same line for the stage START, which precedes the copy and blocks nobody.
func (s *stages) blockClients(line string) bool {
	s.started = s.started || strings.Contains(line, "BACKUP STAGE START")
	return strings.Contains(line, "BACKUP STAGE FLUSH") || strings.Contains(line, "BACKUP STAGE BLOCK_") ||
		!s.started && strings.Contains(line, "Acquiring BACKUP LOCKS")
}

// Stream writes a backup of the server to w. The end of ctx kills the backup, which releases its locks. Stream still
// waits for a Write in progress. See also [Hurried].
func Stream(ctx context.Context, login Login, w io.Writer) error {
	_, err := StreamPosition(ctx, login, w)
	return err
}

var positionLine = regexp.MustCompile(`binlog position: filename '(.*)', position '(\d{1,19})'(?:, GTID of the last change '([-,\d]*)')?`)

// StreamPosition is Stream, and also returns the backup's position. A server without a binary log has none.
func StreamPosition(ctx context.Context, login Login, w io.Writer) (Position, error) {
	var at Position
	password, err := login.Password()
	if err != nil {
		return at, fmt.Errorf("read password of %s: %w", login.User, err)
	}
	if err := login.flush(ctx, password); err != nil {
		return at, err
	}
	options, err := login.optionFile(password)
	if err != nil {
		return at, err
	}
	defer options.Close()
	scratch, err := os.MkdirTemp("", "zero-backup-")
	if err != nil {
		return at, err
	}
	defer os.RemoveAll(scratch)
	p := program{name: "mariadb-backup", files: []*os.File{options}, stdout: w, args: []string{
		"--defaults-file=/proc/self/fd/3", "--backup", "--stream=mbstream", "--target-dir=" + scratch, fmt.Sprint("--parallel=", max(1, login.CopyThreads)),
	}}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var locks stages
	var changes schemaChanges
	p.log.Watch = func(line string) {
		changes.watch(line)
		if linkedAria(line) {
			fail(fmt.Errorf("%w (%.200s)", ErrLinkedAria, line))
		}
		if h, ok := w.(Hurried); ok && locks.blockClients(line) {
			h.Hurry()
		}
		if m := positionLine.FindStringSubmatch(line); m != nil {
			at.File, at.GTID = m[1], m[3]
			at.Offset, _ = strconv.ParseUint(m[2], 10, 64) // 19 digits fit
		}
	}
	switch err = p.complete(ctx); {
	case err == nil, ctx.Err() != nil:
	case changes.fatal != "":
		err = fmt.Errorf("%w (%s): %w", child.ErrTableChanged, changes.fatal, err)
	case strings.Contains(err.Error(), "Can't open Aria control file"):
		err = fmt.Errorf("%w: mariadb-backup needs access to aria_log_control, and an aria_block_size of 8192", err)
	}
	return at, err
}
