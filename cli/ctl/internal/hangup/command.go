package hangup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// Outlive makes a command go on after a hang-up, and keep its outcome in a file. An interrupt still cancels it.
func Outlive(a *app.App, cmd *cobra.Command) *cobra.Command {
	return wrap(a, cmd, work.Item{Cancel: fmt.Sprint("kill ", os.Getpid())})
}

// OutliveWaiting is Outlive for a command that waits for the keepers' work, and then has steps of its own.
func OutliveWaiting(a *app.App, cmd *cobra.Command) *cobra.Command {
	return wrap(a, cmd, work.Item{NoCancel: "the keepers would go on with their part"})
}

func wrap(a *app.App, cmd *cobra.Command, item work.Item) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		// Without a terminal, a lost SSH session shows as a broken pipe.
		hangups, pipes := make(chan os.Signal, 1), make(chan os.Signal, 1)
		signal.Notify(hangups, syscall.SIGHUP)
		defer signal.Stop(hangups)
		signal.Notify(pipes, syscall.SIGPIPE)
		defer signal.Stop(pipes)

		item.Kind = strings.TrimPrefix(cmd.CommandPath(), "zeroctl ")
		item.State, item.Started = api.TaskRunning, time.Now().UTC()
		j, err := begin(a, item)
		if err != nil {
			a.Printer.Warn("the outcome will be unknown if this terminal closes: %v", err)
			return run(cmd, args)
		}
		restore := divert(a, j)
		err = run(cmd, args)
		if len(hangups) > 0 && slices.Contains(args, "-") {
			a.Printer.Warn("the terminal has closed, which may have ended the program that wrote the input: check that nothing is missing")
		}
		restore()
		if problem := j.end(err, len(hangups) > 0); problem != nil {
			a.Printer.Warn("the record of this command is incomplete: %v", problem)
		}
		return err
	}
	return cmd
}

// divert copies the messages and the answer to the journal. Data on the standard output stays out, and its loss stays an error.
func divert(a *app.App, j *journal) (restore func()) {
	own := a.Streams
	a.Streams.Err = copier{own.Err, j}
	a.Printer.SetStreams(copier{own.Out, j}, a.Streams.Err)
	return func() {
		a.Streams.Err = own.Err
		a.Printer.SetStreams(own.Out, own.Err)
	}
}

type copier struct {
	terminal io.Writer
	journal  *journal
}

func (c copier) Write(p []byte) (int, error) {
	c.journal.add(string(p))
	n, err := c.terminal.Write(p)
	if errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EPIPE) {
		c.journal.unseen.Store(true)
		return len(p), nil
	}
	return n, err
}
