package input

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/transport/literal"
)

// Confirm returns an error unless the operator answers yes.
func Confirm(ctx context.Context, a *app.App, question string) error {
	if _, err := fmt.Fprint(a.Streams.Err, question, " [y/N] "); err != nil {
		return fmt.Errorf("write the question: %w", err)
	}
	reply, err := Line(ctx, a)
	if err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	if yes, err := literal.Bool(reply); err != nil || !yes {
		return errors.New("the change was not confirmed")
	}
	return nil
}

// Line reads one line of the standard input. A read from a terminal cannot be interrupted, so after Ctrl-C the
// reading goroutine ends with the process.
func Line(ctx context.Context, a *app.App) (string, error) {
	type reply struct {
		line string
		err  error
	}
	read := make(chan reply, 1)
	go func() {
		line, err := bufio.NewReader(io.LimitReader(a.Streams.In, maxReply)).ReadString('\n')
		read <- reply{line, err}
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case r := <-read:
		if errors.Is(r.err, io.EOF) {
			return r.line, nil
		}
		return r.line, r.err
	}
}

// maxReply bounds the answer to a question, in bytes.
const maxReply = 256
