package journal

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestPriorities(t *testing.T) {
	entry := func(json bool, write func(hclog.Logger)) string {
		var out bytes.Buffer
		write(hclog.New(&hclog.LoggerOptions{Name: "zeroagent", Level: hclog.Trace, JSONFormat: json, Output: &out}))
		return string(format(out.Bytes()))
	}
	for want, got := range map[string]string{
		"<6>serving: name=db1\n":             entry(false, func(l hclog.Logger) { l.Info("serving", "name", "db1") }),
		"<4>guard: fenced\n":                 entry(false, func(l hclog.Logger) { l.Named("guard").Warn("fenced") }),
		"<7>a [ERROR] b\n":                   entry(false, func(l hclog.Logger) { l.Debug("a [ERROR] b") }),
		"<3>one\n<3><0>two\n":                entry(false, func(l hclog.Logger) { l.Error("one\n<0>two") }),
		`<4>{"@level":"warn","@message":"x"`: entry(true, func(l hclog.Logger) { l.Warn("x") }),
		"<3>zeroagent: --data is needed\n":   string(format([]byte("zeroagent: --data is needed\n"))),
	} {
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestJournalStopsAndReturns(t *testing.T) {
	journald, file, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(variable, "1:1")
	if Adapt("zeroagent", file) != file {
		t.Error("a redirected log was taken for the journal")
	}
	t.Setenv(variable, identify(file))
	out := Adapt("zeroagent", file).(*stream)
	out.socket = filepath.Join(t.TempDir(), "s")
	journald.Close()
	if _, err := out.Write([]byte("lost\n")); err == nil {
		t.Error("a write without journald succeeded")
	}

	listener, err := net.Listen("unix", out.socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if _, err := out.Write([]byte("kept\n")); err != nil {
		t.Fatal(err)
	}
	if Adapt("zeroagent", file) == file {
		t.Error("a child would not recognise the new stream")
	}
	file.Close()
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	const want = "zeroagent\n\n6\n1\n0\n0\n0\n<4>log entries were lost while journald was stopped: count=1\n<3>kept\n"
	if got, err := io.ReadAll(conn); string(got) != want {
		t.Errorf("journald got %q, %v", got, err)
	}
}
