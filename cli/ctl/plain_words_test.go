package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
)

var goInternals = regexp.MustCompile(`strconv|arg\(s\)|flag\(s\)|context |unmarshal|Go (struct|value)|time: |%!|<nil>|\bEOF\b|i/o|\btcp\b`)

func TestPlainWords(t *testing.T) {
	type change struct {
		TTL int `json:"ttl"`
	}
	_, number := strconv.Atoi("db2")
	peer := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7001}
	for want, err := range map[string]error{
		"ask k1: no answer in time":                fmt.Errorf("ask k1: %w", context.DeadlineExceeded),
		"10.0.0.1:7001: connection refused":        &net.OpError{Op: "dial", Net: "tcp", Addr: peer, Err: os.NewSyscallError("connect", errors.New("connection refused"))},
		"10.0.0.1:7001: no answer in time":         &net.OpError{Op: "read", Net: "tcp", Source: peer, Addr: peer, Err: os.ErrDeadlineExceeded},
		"read the answer: the data ended early":    fmt.Errorf("read the answer: %w", io.ErrUnexpectedEOF),
		"the member ttl does not take this string": json.Unmarshal([]byte(`{"ttl":"x"}`), new(change)),
		"a JSON array is not expected here":        json.Unmarshal([]byte(`[]`), new(change)),
		`"db2" is not a number`:                    number,
		"no keeper reachable":                      errors.New("call GroupList: no keeper reachable"),
		"the cluster does not: no leader":          errors.New("the cluster does not: call ClusterView: no leader"),
		"table EOF: not found":                     errors.New("table EOF: not found"),
	} {
		if got := printer.PlainWords(err.Error()); got != want {
			t.Errorf("%q became %q, want %q", err, got, want)
		}
	}
}

// TestNoCommandLineShowsGo gives every command wrong numbers of arguments, and every flag a wrong value. No command runs.
func TestNoCommandLineShowsGo(t *testing.T) {
	root, err := newProgram(Streams{}, Dependencies{}).command()
	if err != nil {
		t.Fatal(err)
	}
	check := func(line string, err error) {
		if err != nil && goInternals.MatchString(err.Error()) {
			t.Errorf("%s: %v", line, err)
		}
	}
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		for n := range 6 {
			check(fmt.Sprint(cmd.CommandPath(), " with ", n), cmd.ValidateArgs(strings.Fields(strings.Repeat("x ", n))))
		}
		check(cmd.CommandPath(), command.MissingFlags(cmd))
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			for _, value := range []string{"x", "-1", "99999999999", "1e999"} {
				if err := f.Value.Set(value); err != nil {
					check(cmd.CommandPath()+" --"+f.Name, errors.New(printer.PlainWords(err.Error())))
				}
			}
		})
		for _, below := range cmd.Commands() {
			visit(below)
		}
	}
	visit(root)
}

func TestHelpListsEveryCommandUnderAJob(t *testing.T) {
	help := run{}.do("help", "all").out
	if strings.Contains(help, "Additional Commands") || !strings.Contains(help, "Move a primary:\n  brake") {
		t.Errorf("add each command with addJob:\n%s", help)
	}
	if got := (run{fake: healthy(), env: threeKeepers}).do("keeper", "list"); got.code != ExitOK || !strings.Contains(got.out, "k2") {
		t.Errorf("keeper list: %+v", got)
	}
}
