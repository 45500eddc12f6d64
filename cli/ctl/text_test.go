package ctl

import (
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
)

func TestColor(t *testing.T) {
	for _, test := range []struct {
		name string
		tty  bool
		env  map[string]string
		want bool
	}{
		{"terminal", true, nil, true},
		{"file", false, nil, false},
		{"NO_COLOR", true, map[string]string{"NO_COLOR": "1"}, false},
		{"NO_COLOR empty", true, map[string]string{"NO_COLOR": ""}, true},
		{"dumb", true, map[string]string{"TERM": "dumb"}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			env := map[string]string{}
			for k, v := range test.env {
				env[k] = v
			}
			got := run{fake: healthy(), env: env, tty: test.tty}.do("group", "list")
			if colored := strings.Contains(got.out, "\x1b["); colored != test.want {
				t.Errorf("coloured: %v", colored)
			}
		})
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("pipe is closed") }

// TestBrokenOutput: an answer that could not be written is a failure.
func TestBrokenOutput(t *testing.T) {
	for _, format := range []string{printer.Table, printer.JSON} {
		var errs lockedBuffer
		streams := Streams{In: strings.NewReader(""), Out: brokenWriter{}, Err: &errs, LookupEnv: func(string) (string, bool) { return "", false }}
		code := Main(t.Context(), []string{"group", "list", "-o", format}, streams, Dependencies{
			Connect: func(Connection) (Keepers, error) { return healthy(), nil },
		})
		if code != ExitFailed || !strings.Contains(errs.String(), "pipe is closed") {
			t.Errorf("%s: exit %d: %s", format, code, errs.String())
		}
	}
}
