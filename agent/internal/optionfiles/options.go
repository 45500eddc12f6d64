package optionfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/series"
	"github.com/zerokeeper/zero/transport/serveroptions"
)

// Start is how a server would start now.
type Start struct {
	Program string
	Args    []string // of its command line
	Options []string // those of its files, then Args
}

// NextStart returns the next start of the server with that process.
func NextStart(ctx context.Context, pid int) (s Start, err error) {
	proc := "/proc/" + strconv.Itoa(pid)
	path, err1 := os.Readlink(proc + "/exe")
	line, err2 := os.ReadFile(proc + "/cmdline")
	if err := cmp.Or(err1, err2); err != nil {
		return s, fmt.Errorf("find the server's process: %w", err)
	}
	s.Program = strings.TrimSuffix(path, " (deleted)") // an upgrade replaces the program
	s.Args = strings.Split(string(line), "\x00")[1:]
	s.Options, err = printDefaults(ctx, s.Program, s.Args)
	return s, err
}

func printDefaults(ctx context.Context, path string, args []string) ([]string, error) {
	var files []string
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		switch {
		case name == "--no-defaults":
			return args, nil
		case !strings.HasPrefix(name, "--defaults-"):
		case strings.HasSuffix(name, "-file") && !filepath.IsAbs(value):
			return nil, fmt.Errorf("the server's %s is a relative path", name)
		default:
			files = append(files, arg)
		}
	}
	out, err := run(ctx, path, append(files, "--print-defaults")...)
	return append(serveroptions.Split(out), args...), err
}

// refusesFiles reports whether printDefaults has failed because of the option files. A program that fails without them too,
// such as the dynamic loader through which a server was started, says nothing about them.
func refusesFiles(ctx context.Context, path string, failure error) bool {
	if exit, ended := errors.AsType[*exec.ExitError](failure); !ended || exit.ExitCode() != 1 {
		return false
	}
	_, err := run(ctx, path, "--no-defaults", "--version")
	return err == nil
}

// run returns what the server's program prints.
func run(ctx context.Context, path string, args ...string) (string, error) {
	return runWith(ctx, &child.Log{}, path, args)
}

func runWith(ctx context.Context, log *child.Log, path string, args []string) (string, error) {
	program, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer program.Close()
	info, err := program.Stat()
	if err != nil {
		return "", err
	}
	// The agent may be root, so it runs no file that the server's user could have written.
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != 0 && owner != os.Geteuid() || info.Mode()&0o002 != 0 {
		return "", fmt.Errorf("another user can change %s, so the agent does not run it", path)
	}
	var out strings.Builder // may hold a password
	err = child.Command{
		Name: filepath.Base(path), Path: "/proc/self/fd/3", Files: []*os.File{program}, Alias: path,
		Args: args, Stdout: &out, Log: log,
	}.Run(ctx)
	return out.String(), err
}

// judge says what a server with these options would do wrong at its start.
func judge(options []string, v mysql.Version) (wrong []string) {
	readOnly, replica := "read_only", "slave"
	if v.Flavor == mysql.MySQL {
		readOnly, replica = "super_read_only", "replica"
	}
	fenced := isOn(options, readOnly)
	if v.Flavor == mysql.MariaDB && v.AtLeast(12, 0) {
		fenced = series.ReadOnly(lastValue(options, readOnly))
	}
	if !fenced {
		wrong = append(wrong, "be writable (set "+readOnly+"=ON)")
	}
	if !isOn(options, "skip_slave_start", "skip_"+replica+"_start") {
		wrong = append(wrong, "replicate before its agent has checked it (set skip_"+replica+"_start)")
	}
	if name := "rpl_semi_sync_" + replica + "_enabled"; isOn(options, name) {
		wrong = append(wrong, "acknowledge before the keepers know (set "+name+"=OFF)")
	}
	return wrong
}

// unreachable says why a server with these options would not listen at its address in the host group.
func unreachable(options []string, address string) []string {
	if isOn(options, "skip_networking") {
		return []string{"take no TCP connections (remove skip_networking)"}
	}
	var bound string
	for _, option := range options {
		if name, value, _ := serveroptions.Cut(option); name == "bind_address" {
			bound = value
		}
	}
	loopback := func(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
	if host, _, err := net.SplitHostPort(address); err == nil && loopback(bound) && !loopback(host) {
		return []string{"listen only on " + bound + ", where no proxy or replica reaches it (correct bind_address)"}
	}
	return nil
}

// isOn reads a boolean option. A server takes an unknown word for OFF.
func isOn(options []string, names ...string) bool {
	return slices.Contains([]string{"1", "on", "true"}, lastValue(options, names...))
}

// lastValue returns the last value of an option that is off by default, in lower case.
func lastValue(options []string, names ...string) string {
	last := "off"
	for _, option := range options {
		given, value, valued := serveroptions.Cut(strings.ToLower(option))
		for _, name := range names {
			sets := given == name || given == "enable_"+name
			negates := given == "skip_"+name || given == "disable_"+name
			switch {
			case sets && valued:
				last = value
			case sets, negates && value == "0":
				last = "on"
			case negates:
				last = "off"
			}
		}
	}
	return last
}
