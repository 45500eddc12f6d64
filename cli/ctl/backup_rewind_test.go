package ctl

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestRewindCommands(t *testing.T) {
	t.Parallel()
	plan := api.RewindPlanAnswer{
		RewindPreview: api.RewindPreview{Backup: "20260301T030000Z", Bytes: 4 << 30, Position: "0-1-4711", Transactions: 900, LastMS: moment.UnixMilli()},
		HostGroup:     "orders", Address: "db1:3306", Now: "0-1-4800", Waits: true,
		ClosedMS: 439_000, ClosedBasis: "an assumed 30s for the restart, and one rebuild at 10.0 MiB/s",
		Replicas: []api.RewindServer{{Address: "db2:3306"}, {Address: "db3:3306", Waits: "the agent of db3:3306 is silent"}},
	}
	open := api.Rewind{
		ID: "r1", HostGroup: "orders", Address: "db1:3306", By: "ada@bastion", StartedMS: moment.UnixMilli(), State: "restoring", Open: true, WritesOpen: true,
		Progress: &api.TaskReport{Phase: "fetching the backup", Bytes: 1 << 30, Total: 4 << 30, LeftMS: 30_700},
	}
	done := open
	done.State, done.Open, done.Progress = "done", false, nil
	undone := done
	undone.State, undone.Error = "undone", "while restoring: the disk is full"
	done.Committed, done.Position, done.Abandoned, done.OldData, done.Replicas = true, "0-1-4711", "0-1-4850", "/var/lib/mysql.zero-clone/t/old", plan.Replicas[1:]
	var transcript strings.Builder
	for _, c := range []struct {
		line string
		end  api.Rewind
	}{
		{"--before-gtid 0-1-4712", done},
		{"--to-time 2026-03-01T15:30:00+01:00 --identity-ref ${file:/run/key} --yes", done},
		{"--to-gtid 0-1-4711 --yes -o json", undone},
		{"--status --no-wait", open},
		{"--abort wrong", undone},
		{"--yes", done},
		{"--status --to-gtid 0-1-4711", done},
	} {
		f := &fake{handlers: map[string]handler{api.RewindPlan: say(plan), api.RewindStart: say(open), api.RewindAbort: say(open), api.RewindShow: say(c.end)}}
		got := f.run("backup rewind orders " + c.line)
		fmt.Fprintf(&transcript, "$ backup rewind orders %s (exit %d)\n", c.line, got.code)
		for _, c := range f.calls {
			fmt.Fprintf(&transcript, "> %s %s\n", c.Name, c.Body)
		}
		fmt.Fprintln(&transcript, got.out+got.err)
	}
	golden(t, "table/rewind.txt", regexp.MustCompile(`"planId":"\w+"`).ReplaceAllString(transcript.String(), `"planId":"ID"`))
}
