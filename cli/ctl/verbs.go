package ctl

import (
	"context"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/typos"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
)

// oneName requires one argument. It refuses an empty one, such as an unset variable, which some requests read as "all".
func oneName(cmd *cobra.Command, args []string) error {
	if len(args) == 1 && args[0] == "" {
		return usage("the argument is empty")
	}
	return cobra.ExactArgs(1)(cmd, args)
}

// nameCommand makes a command that sends one request about its argument, and then prints "KIND NAME RESULT".
func (a *app) nameCommand(use, short string, names source, kind, result, request string, body func(name string) any) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: oneName, RunE: func(cmd *cobra.Command, args []string) error {
		if err := a.write(cmd.Context(), 0, request, body(args[0]), nil); err != nil {
			return err
		}
		return a.done(kind, args[0], result)
	}}
	a.completeArg(cmd, names)
	return cmd
}

// await follows a change that the keepers have accepted. It polls until pending, which says what is still missing,
// returns "". It keeps polling while no keeper answers.
func (a *app) await(ctx context.Context, limit time.Duration, what string, pending func(context.Context) (string, error)) error {
	defer a.progress("waiting for %s", what)()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	state := "no keeper answered"
	for {
		missing, err := pending(ctx)
		switch {
		case err == nil && missing == "":
			return nil
		case err == nil:
			state = missing
		case exitOf(err) == ExitBadInput:
			return err
		case ctx.Err() == nil:
			state = err.Error()
		}
		if !wait.Sleep(ctx, pollEvery) {
			return failed(api.Common, "%s is not finished and continues: %s", what, state)
		}
	}
}

// secret resolves a flag's reference. It drops the byte order mark that some editors write.
func (a *app) secret(flag, ref string) (string, error) {
	// No shell expands the ~ of a quoted reference.
	home, _ := a.streams.LookupEnv(homeVariable)
	if rest, atHome := strings.CutPrefix(ref, "${file:~/"); atHome && home != "" {
		ref = "${file:" + path.Join(filepath.ToSlash(strings.TrimPrefix(home, filepath.VolumeName(home))), rest)
	}
	s, err := conf.ResolveSecret(ref, func(name string) ([]byte, error) {
		content, err := typos.ReadSecret(name)
		return []byte(conf.TrimBOM(string(content))), err
	}, a.streams.LookupEnv, false)
	if err != nil {
		return "", badInput("--%s: %w", flag, err)
	}
	return s.Reveal(), nil
}

// each converts every element of a list.
func each[T, U any](list []T, convert func(T) U) []U {
	out := make([]U, len(list))
	for i, v := range list {
		out[i] = convert(v)
	}
	return out
}
