package main

import (
	"errors"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent"
)

// recordExitCommand is for the database server's systemd unit.
func (o *options) recordExitCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "record-exit UNIT",
		Short: "Keep the exit status and the error log of a database server that has crashed",
		Long: `systemd runs record-exit after the database server has ended. Unless the stop was clean, it
stores the exit status and the end of the error log in the agent's data directory. The agent
then reports the crash as an event.`,
		Example: `  # /usr/lib/systemd/system/mariadb.service.d/50-zero-hand-over.conf
  [Service]
  ExecStopPost=-+/usr/bin/zeroagent record-exit %n`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			exit := crashOf(os.Getenv("SERVICE_RESULT"), os.Getenv("EXIT_CODE"), os.Getenv("EXIT_STATUS"))
			if _, err := os.Stat(o.data); exit == "" || errors.Is(err, fs.ErrNotExist) { // the drop-in also applies on hosts without an agent
				return nil
			}
			return agent.RecordCrash(cmd.Context(), o.data, args[0], exit)
		},
	}
}

// crashOf words systemd's variables. It is empty after a clean stop, and after a start that was skipped or cancelled.
func crashOf(result, code, status string) string {
	calledOff := code == "" && (result == "exec-condition" || result == "signal")
	if result == "" || result == "success" || calledOff {
		return ""
	}
	if code == "" { // a command before the server has failed, or the server has outlived a timeout under SendSIGKILL=no
		return "no exit status, after systemd's " + result
	}
	exit := "SIG" + status
	if code == "exited" {
		exit = "exit code " + status
	}
	switch result {
	case "oom-kill":
		return exit + ", out of memory"
	case "core-dump":
		return exit + ", core dumped"
	case "signal", "exit-code":
		return exit
	}
	return exit + ", after systemd's " + result
}
