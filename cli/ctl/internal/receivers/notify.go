package receivers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// testWait outlasts the keepers' wait for a receiver.
const testWait = 15 * time.Second

// gets says what each kind of receiver gets.
var gets = map[string]string{
	api.ReceiverMail: allMessages, api.ReceiverSlack: allMessages, api.ReceiverWebhook: allMessages,
	api.ReceiverPagerDuty: "urgent messages", api.ReceiverPing: "a ping every minute",
}

const allMessages = "warnings and urgent messages"

// Command is "zeroctl notify".
func Command(a *app.App) *cobra.Command {
	e := &configs.Editor{App: a, Yes: true}
	list := &cobra.Command{
		Use: "list", Short: "List the receivers, without their addresses", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return listReceivers(cmd.Context(), e) },
	}
	test := &cobra.Command{
		Use: "test [NAME]", Short: "Send a test to one receiver, or to all", Args: cobra.MaximumNArgs(1),
		Long: `The leader sends the test, and the other keepers connect to the receiver. If one of them
fails, the command exits with 5.`,
		RunE: func(cmd *cobra.Command, args []string) error { return testReceivers(cmd.Context(), e, args) },
	}
	remove := &cobra.Command{
		Use: "remove NAME", Short: "Remove a receiver, and delete its address", Args: command.OneName,
		RunE: func(cmd *cobra.Command, args []string) error { return removeReceiver(cmd.Context(), e, args[0]) },
	}
	names := func(ctx context.Context, _ *app.App) ([]string, error) {
		all, err := configured(ctx, e)
		return lists.Map(all, func(r conf.Receiver) string { return r.Name }), err
	}
	complete.Arg(a, test, names)
	complete.Arg(a, remove, names)
	all := []*cobra.Command{addCommand(e), list, test, remove}
	for _, cmd := range all {
		configs.ClusterFlag(cmd, &e.Flags)
	}
	return command.Parent("notify", "Send messages about incidents by email, to a chat or to a pager", all...)
}

// configured returns the receivers with these names, or all.
func configured(ctx context.Context, e *configs.Editor, names ...string) ([]conf.Receiver, error) {
	_, c, err := e.Live(ctx)
	if err != nil {
		return nil, err
	}
	other := func(r conf.Receiver) bool { return len(names) > 0 && !slices.Contains(names, r.Name) }
	return slices.DeleteFunc(append([]conf.Receiver{}, c.Notify...), other), nil
}

func listReceivers(ctx context.Context, e *configs.Editor) error {
	all, err := configured(ctx, e)
	if err != nil {
		return err
	}
	return e.App.Printer.Answer(printer.Output{JSON: map[string]any{"receivers": all}, Text: func(t *text.Writer) {
		if len(all) == 0 {
			t.Line("Nobody is told of incidents. `zeroctl notify add` adds a receiver.")
			return
		}
		t.Table([]string{"NAME", "KIND", "GETS", "SECRET"}, lists.Map(all, func(r conf.Receiver) []any { return []any{r.Name, r.Kind, gets[r.Kind], r.Secret} }))
	}})
}

// sendTest tests r, or the configured receiver if r is nil. It warns of each other keeper that could not send.
func sendTest(ctx context.Context, e *configs.Editor, name string, r *api.Receiver) (answer api.NotifyTestAnswer, err error) {
	err = e.App.Conn.Write(ctx, testWait, api.NotifyTest, api.NotifyTestRequest{Cluster: e.Cluster, Name: name, Receiver: r}, &answer)
	for _, keeper := range slices.Sorted(maps.Keys(answer.Unreached)) {
		e.App.Printer.Warn("keeper %s could not send to receiver %s: %s", keeper, name, answer.Unreached[keeper])
	}
	return answer, err
}

func testReceivers(ctx context.Context, e *configs.Editor, names []string) error {
	all, err := configured(ctx, e, names...)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return &exit.Error{Code: exit.Refused, API: api.KeyMissing, Err: errors.New("there is no such receiver: `zeroctl notify list` shows the names")}
	}
	tests, rows := map[string]api.NotifyTestAnswer{}, [][]any{}
	out := printer.Output{JSON: map[string]any{"tests": tests}, Text: func(t *text.Writer) { t.Table([]string{"RECEIVER", "KEEPER", "TEST"}, rows) }}
	for _, r := range all {
		answer, err := sendTest(ctx, e, r.Name, nil)
		if err != nil {
			return err
		}
		result := text.Cell{Text: "taken", Style: text.Good}
		if answer.Answer != "" {
			result.Text += ": " + answer.Answer
		}
		if answer.Error != "" {
			result = text.Cell{Text: answer.Error, Style: text.Bad}
		}
		if answer.Error != "" || len(answer.Unreached) > 0 {
			out.Err = exit.Unhealthyf("receiver %s would miss messages", r.Name)
		}
		tests[r.Name], rows = answer, append(rows, []any{r.Name, answer.Leader, result})
	}
	return e.App.Printer.Answer(out)
}

func removeReceiver(ctx context.Context, e *configs.Editor, name string) error {
	former, err := configured(ctx, e, name)
	if err != nil {
		return err
	}
	if len(former) == 0 {
		return e.Report(false, "There is no such receiver: `zeroctl notify list` shows the names.")
	}
	changed, err := e.Apply(ctx, "notify remove "+name, confedit.RemoveReceiver(name))
	if err != nil {
		return err
	}
	deleteAddress(ctx, e.App, former[0])
	return e.Report(changed, fmt.Sprintf("Receiver %s gets no more messages.", name))
}

// deleteAddress deletes a receiver's secret. The keepers refuse that while a live configuration names it.
func deleteAddress(ctx context.Context, a *app.App, r conf.Receiver) {
	if err := a.Conn.Write(ctx, 0, api.SecretDelete, api.SecretRequest{Name: r.Secret}, nil); err != nil {
		a.Printer.Warn("the secret %s stays until `zeroctl secret delete %[1]s`: %v", r.Secret, err)
	}
}
