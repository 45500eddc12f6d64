package ctl

import (
	"github.com/spf13/cobra"
)

// shortHelp has the commands of an ordinary month. It fits a terminal of 24 lines and 80 columns.
const shortHelp = `Usage: zeroctl COMMAND [flags]

  status          Show the fleet, its problems and their remedies
  events          Show what happened, and who did it
  proxy sessions  List the clients' sessions, and who blocks whom
  console         Serve the web console

  user add        Give an application an account, and print how to connect
  group set       Show or change the database servers' settings
  config edit     Change zero's configuration in an editor
  notify add      Send incidents by email, to a chat or to a pager
  load            Load a dump
  backup          Turn backups on, or restore a table to a point in time

  switchover      Move the primary to a replica
  group restart   Restart the database servers in turn
  clone start     Rebuild a replica

  setup           Create a cluster on this host, or adopt its running server
  invite          Print the "zeroctl join" line for a further host

"zeroctl COMMAND --help" explains a command, and "-o json" prints JSON.
"zeroctl help all" lists the other commands, and the flags that all share.
`

// replaced are the commands that help and completion leave out, each with what does its job. Scripts and fleets that were
// installed by hand still use them.
var replaced = []struct{ command, by string }{
	{"switch start", "switchover and failover"},
	{"leader show", "member list"},
	{"agent binlog", "group show"},
	{"trust init", "setup"},
	{"trust close", "setup"},
	{"events start", "setup"},
	{"group import", "setup"},
	{"group add", "setup and join"},
	{"server add", "join"},
	{"trust token", "invite, except for tunnels"},
	{"containers", "the Helm chart and compose.yaml"},
}

// shortenHelp hides the replaced commands, and moves the root's own help to the topic "all".
func shortenHelp(root *cobra.Command) {
	hideReplaced(root)
	all := &cobra.Command{Use: "all", Short: "This list"}
	root.AddCommand(all)
	generated := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		switch cmd {
		case root:
			cmd.Print(shortHelp)
		case all:
			root.InitDefaultHelpFlag()
			root.InitDefaultVersionFlag()
			generated(root, args)
			cmd.Println("\nThese commands are left out of the lists, and still work:")
			for _, r := range replaced {
				cmd.Printf("  %-14s replaced by %s\n", r.command, r.by)
			}
		default:
			generated(cmd, args)
		}
	})
}

func hideReplaced(cmd *cobra.Command) {
	for _, r := range replaced {
		if cmd.CommandPath() == "zeroctl "+r.command {
			cmd.Hidden = true
		}
	}
	for _, below := range cmd.Commands() {
		hideReplaced(below)
	}
}
