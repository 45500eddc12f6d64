package ctl

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/literal"
)

// maxReply bounds the answer to a question, in bytes.
const maxReply = 256

func yesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVar(yes, "yes", false, "remove host groups, servers, users and passwords without asking")
}

// confirmPush asks before a push removes anything. It binds the request to the version that it has compared.
func (a *app) confirmPush(ctx context.Context, name string, next *conf.Config, request *api.ConfigPushRequest) error {
	live, err := a.configShow(ctx, api.ConfigShowRequest{Cluster: next.Name})
	switch {
	case err != nil && codeOf(err) == api.KeyMissing:
		return nil // the cluster's first version
	case err != nil:
		return err
	case request.Expect != "" && request.Expect != live.ConfigID:
		return nil // the keepers refuse the push
	}
	request.Expect = live.ConfigID
	return a.confirmRemovals(ctx, name, live, next)
}

// aimRollback fills in the version before the live one. It refuses if the live version is a rollback itself, because
// the version before that is the one that somebody has just taken back.
func (a *app) aimRollback(ctx context.Context, request *api.ConfigRollbackRequest) error {
	live, err := a.configShow(ctx, api.ConfigShowRequest{Cluster: request.Cluster})
	if err != nil {
		return err
	}
	versions, err := a.configs(ctx, live.Cluster, 0)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(versions, func(v api.ConfigInfo) bool { return v.ConfigID == live.ConfigID })
	if i < 0 || i+1 == len(versions) {
		return api.Errorf(api.KeyMissing, "cluster %s has no version before %s", live.Cluster, live.ConfigID)
	}
	previous := versions[i+1].ConfigID
	if live.Of != "" {
		return &exitError{code: ExitRefused, api: api.Conflict, err: fmt.Errorf("nothing was published: the live version %s is already a rollback, "+
			"from %s to %s, and another would bring %[2]s back. Name the version that you want: `zeroctl config list` shows them", live.ConfigID, previous, live.Of)}
	}
	request.Cluster, request.ConfigID, request.Expect = live.Cluster, previous, live.ConfigID
	return nil
}

// confirmRollback is confirmPush for a rollback.
func (a *app) confirmRollback(ctx context.Context, request *api.ConfigRollbackRequest) error {
	live, err := a.configShow(ctx, api.ConfigShowRequest{Cluster: request.Cluster})
	if err != nil {
		return err
	}
	request.Cluster, request.Expect = live.Cluster, cmp.Or(request.Expect, live.ConfigID)
	target, err := a.configShow(ctx, api.ConfigShowRequest{Cluster: live.Cluster, ConfigID: request.ConfigID})
	if err != nil {
		return err
	}
	next, err := parseStored(target)
	if err != nil {
		return err
	}
	return a.confirmRemovals(ctx, "the rollback to "+target.ConfigID, live, next)
}

func parseStored(v *api.ConfigShowAnswer) (*conf.Config, error) {
	parsed, err := conf.Parse([]byte(v.Content), conf.Options{Dev: true})
	if err != nil {
		return nil, fmt.Errorf("zeroctl cannot read version %s to tell what would be removed; upgrade zeroctl, or add --yes: %w", v.ConfigID, err)
	}
	return parsed, nil
}

// confirmRemovals lists on stderr what a change removes, and returns an error unless the operator agrees.
func (a *app) confirmRemovals(ctx context.Context, change string, live *api.ConfigShowAnswer, next *conf.Config) error {
	parsed, err := parseStored(live)
	if err != nil {
		return err
	}
	removals := conf.Removals(parsed, next)
	if len(removals) == 0 {
		return nil
	}
	t := newText(a.streams.Err, a.streams.color(a.streams.ErrTTY))
	t.Line("Compared with the live version %s of cluster %s, %s", live.ConfigID, live.Cluster, change)
	for _, line := range removals {
		t.Marked(bad, "  %s", line)
	}
	if err := t.flush(); err != nil {
		return fmt.Errorf("write the question: %w", err)
	}
	if err := askYes(ctx, a, "Publish it?"); err != nil {
		return fmt.Errorf("nothing was published: %w", err)
	}
	return nil
}

// askYes returns an error unless the operator answers yes.
func askYes(ctx context.Context, a *app, question string) error {
	if _, err := fmt.Fprint(a.streams.Err, question, " [y/N] "); err != nil {
		return fmt.Errorf("write the question: %w", err)
	}
	reply, err := a.readReply(ctx)
	if err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	if yes, err := literal.Bool(reply); err != nil || !yes {
		return errors.New("the change was not confirmed")
	}
	return nil
}

// readReply reads one line of the standard input. A read from a terminal cannot be interrupted, so after Ctrl-C the
// reading goroutine ends with the process.
func (a *app) readReply(ctx context.Context) (string, error) {
	type reply struct {
		line string
		err  error
	}
	read := make(chan reply, 1)
	go func() {
		line, err := bufio.NewReader(io.LimitReader(a.streams.In, maxReply)).ReadString('\n')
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
