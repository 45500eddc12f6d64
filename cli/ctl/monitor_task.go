package ctl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

func (a *app) monitorTaskRunCommand() *cobra.Command {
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
				return usage("give either KEY or --command")
			}
			var written api.Written
			if err := a.write(cmd.Context(), 0, api.MonitorTaskRun, request, &written); err != nil {
				return err
			}
			if wait <= 0 {
				return a.done("task", written.ID, "queued")
			}
			return a.followMonitorTask(cmd.Context(), written.ID, wait)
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
	return a.completeMonitor(cmd)
}

func (a *app) monitorTaskShowCommand() *cobra.Command {
	return &cobra.Command{Use: "show ID", Short: "Show a task with its output", Args: oneName, RunE: func(cmd *cobra.Command, args []string) error {
		task, err := a.monitorTask(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return a.answer(monitorTaskOutput(task))
	}}
}

func (a *app) monitorTask(ctx context.Context, id string) (api.MonitorTask, error) {
	tasks, _, err := monitorTasks.read(ctx, a, api.MonitorListRequest{Name: id})
	if err != nil {
		return api.MonitorTask{}, err
	}
	if len(tasks) == 0 {
		return api.MonitorTask{}, badInput("the keepers have no task %s", id)
	}
	return tasks[0], nil
}

func (a *app) followMonitorTask(ctx context.Context, id string, wait time.Duration) error {
	var task api.MonitorTask
	err := a.await(ctx, wait, "task "+id, func(ctx context.Context) (missing string, err error) {
		switch task, err = a.monitorTask(ctx, id); {
		case task.State == api.MonitorTaskPending:
			missing = "proxy " + task.Proxy + " has not fetched the task"
		case task.State == api.MonitorTaskSent && task.Command != "":
			missing = "proxy " + task.Proxy + " has not reported a result"
		}
		return missing, err
	})
	if err != nil {
		return failed(api.OutcomeUnknown, "%v; see \"zeroctl monitor task show %s\"", err, id)
	}
	v := monitorTaskOutput(task)
	switch task.State {
	case api.MonitorTaskFailed:
		v.Err = failed(api.Common, "task %s failed", id)
	case api.MonitorTaskExpired:
		v.Err = failed(api.Common, "task %s expired before proxy %s fetched it", id, task.Proxy)
	case api.MonitorTaskUnknown:
		v.Err = failed(api.OutcomeUnknown, "proxy %s reported no result for task %s", task.Proxy, id)
	}
	return a.answer(v)
}

func monitorTaskOutput(task api.MonitorTask) output {
	return output{JSON: task, Text: func(t *text) {
		t.Fields("task", fmt.Sprint(task.ID), "host", task.Host, "proxy", task.Proxy, "check", task.Key, "command", task.Command, "via", task.Via,
			"created", clock(task.Created)+" by "+task.By+" from "+task.From, "state", task.State)
		if task.Output != "" {
			t.Raw("\n" + strings.TrimSuffix(task.Output, "\n") + "\n")
		}
	}}
}
