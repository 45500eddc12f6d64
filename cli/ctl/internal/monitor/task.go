package monitor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

func taskRunCommand(a *app.App) *cobra.Command {
	var request api.MonitorTaskRequest
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "run HOST [KEY]", Short: "Check an item now, or run a remote command", Args: filledArgs(1, 2),
		Long: `Asks the host's Zabbix proxy to check the item KEY now, or to run --command. A command needs
"zerokeeper --monitor-commands" and a proxy with the permission for commands. The keepers record
who asked, and send a command at most once. Ctrl-C stops only the waiting.

A secret is the name of a file in "zerokeeper --monitor-secrets-dir".`,
		Example: "  zeroctl monitor task run db1 agent.ping\n  zeroctl monitor task run db1 --command 'df -h'",
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Host, request.Key = args[0], strings.Join(args[1:], "")
			if (request.Key == "") == (request.Command == "") {
				return exit.Usagef("give either KEY or --command")
			}
			var written api.Written
			if err := a.Conn.Write(cmd.Context(), 0, api.MonitorTaskRun, request, &written); err != nil {
				return err
			}
			if wait <= 0 {
				return a.Printer.Done("task", written.ID, "queued")
			}
			return followMonitorTask(cmd.Context(), a, written.ID, wait)
		},
	}
	f := cmd.Flags()
	f.StringVar(&request.Command, "command", "", "shell command, which the keepers record in clear")
	f.StringVar(&request.Via, "via", "", "where the command runs: agent, proxy, ssh or telnet; default: agent")
	f.IntVar(&request.Port, "port", 0, "port for ssh or telnet")
	f.StringVar(&request.Username, "user", "", "user for ssh or telnet")
	f.StringVar(&request.PasswordSecret, "password-secret", "", "secret with the password, or with the key's passphrase")
	f.StringVar(&request.PublicKeySecret, "public-key-secret", "", "secret for Zabbix's field publickey")
	f.StringVar(&request.PrivateKeySecret, "private-key-secret", "", "secret for Zabbix's field privatekey")
	secondsFlag(f, &request.TTLS, "ttl", "`interval` after which the task expires; default: 10m")
	f.DurationVar(&wait, "wait", time.Minute, "how long to wait for the outcome; 0: do not wait")
	return completeMonitor(a, cmd)
}

func taskShowCommand(a *app.App) *cobra.Command {
	return &cobra.Command{Use: "show ID", Short: "Show a task with its output", Args: command.OneName, RunE: func(cmd *cobra.Command, args []string) error {
		task, err := readTask(cmd.Context(), a, args[0])
		if err != nil {
			return err
		}
		return a.Printer.Answer(monitorTaskOutput(task))
	}}
}

func readTask(ctx context.Context, a *app.App, id string) (api.MonitorTask, error) {
	tasks, _, err := monitorTasks.read(ctx, a, api.MonitorListRequest{Name: id})
	if err != nil {
		return api.MonitorTask{}, err
	}
	if len(tasks) == 0 {
		return api.MonitorTask{}, exit.BadInputf("the keepers have no task %s", id)
	}
	return tasks[0], nil
}

func followMonitorTask(ctx context.Context, a *app.App, id string, wait time.Duration) error {
	var task api.MonitorTask
	err := command.Await(ctx, a, wait, "task "+id, func(ctx context.Context) (missing string, err error) {
		switch task, err = readTask(ctx, a, id); {
		case task.State == api.MonitorTaskPending:
			missing = "proxy " + task.Proxy + " has not fetched the task"
		case task.State == api.MonitorTaskSent && task.Command != "":
			missing = "proxy " + task.Proxy + " has not reported a result"
		}
		return missing, err
	})
	if err != nil {
		return exit.Failedf(api.OutcomeUnknown, "%v; see \"zeroctl monitor task show %s\"", err, id)
	}
	v := monitorTaskOutput(task)
	switch task.State {
	case api.MonitorTaskFailed:
		v.Err = exit.Failedf(api.Common, "task %s failed", id)
	case api.MonitorTaskExpired:
		v.Err = exit.Failedf(api.Common, "task %s expired before proxy %s fetched it", id, task.Proxy)
	case api.MonitorTaskUnknown:
		v.Err = exit.Failedf(api.OutcomeUnknown, "proxy %s reported no result for task %s", task.Proxy, id)
	}
	return a.Printer.Answer(v)
}

func monitorTaskOutput(task api.MonitorTask) printer.Output {
	return printer.Output{JSON: task, Text: func(t *text.Writer) {
		t.Fields("task", fmt.Sprint(task.ID), "host", task.Host, "proxy", task.Proxy, "check", task.Key, "command", task.Command, "via", task.Via,
			"created", text.Clock(task.Created)+" by "+task.By+" from "+task.From, "state", task.State)
		if task.Output != "" {
			t.Raw("\n" + strings.TrimSuffix(task.Output, "\n") + "\n")
		}
	}}
}
