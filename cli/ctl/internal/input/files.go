package input

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// Stdin reads the standard input, of at most limit bytes.
func Stdin(a *app.App, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(a.Streams.In, int64(limit)+1))
	if err != nil {
		return nil, fmt.Errorf("read the standard input: %w", err)
	}
	if len(data) > limit {
		return nil, exit.BadInputf("the standard input has more than %d bytes", limit)
	}
	return data, nil
}

// File reads a file that goes into one request, or the standard input for "-".
func File(a *app.App, name string) ([]byte, error) { return FileUpTo(a, name, conf.MaxContent) }

// FileUpTo is File with a limit in bytes.
func FileUpTo(a *app.App, name string, limit int) ([]byte, error) {
	if name == "-" {
		return Stdin(a, limit)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, exit.BadInputf("%w", err)
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, int64(limit)+1))
	if err != nil {
		return nil, exit.BadInputf("read %s: %w", name, err)
	}
	if len(content) > limit {
		return nil, exit.BadInputf("%s has more than %d bytes", name, limit)
	}
	return content, nil
}

// InvalidFile lists a file's errors as file:line:column, which editors and terminals recognise.
func InvalidFile(name string, wrong *conf.Errors) error {
	lines := make([]error, 0, len(wrong.Issues)+1)
	for _, issue := range wrong.Issues {
		path := ""
		if issue.Path != "" {
			path = issue.Path + ": "
		}
		lines = append(lines, fmt.Errorf("%s:%d:%d: %s%s", name, issue.Line, issue.Column, path, issue.Msg))
	}
	if wrong.More > 0 {
		lines = append(lines, fmt.Errorf("and %d more", wrong.More))
	}
	return &exit.Error{Code: exit.BadInput, API: api.ConfigCheck, Err: fmt.Errorf("%s is not valid:\n%w", name, errors.Join(lines...))}
}
