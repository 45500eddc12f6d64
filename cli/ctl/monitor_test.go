package ctl

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/transport/api"
)

// monitored are keepers with one object of each kind. A page of history has at most three values.
func monitored() *fake {
	contact := api.MonitorContact{Kind: "proxy", Name: "ghost\x1b[2J", Keeper: "k1", Peer: "10.1.0.5", Version: "6.0.14", Seen: moment, BacklogS: 90, Requests: 7}
	all := api.MonitorListAnswer{
		Proxies: []api.MonitorProxyView{{MonitorProxy: api.MonitorProxy{Name: "dc1", Allow: []string{"10.1.0.5/32"}}, Hosts: 1, Contact: contact}},
		Hosts: []api.MonitorHostView{{MonitorHost: api.MonitorHost{ID: 1, Name: "db1", Proxy: "dc1", Address: "10.0.0.21:10050"},
			Items: 1, Availability: "unavailable", Error: "connection refused", Since: moment}},
		Items:         []api.MonitorItem{{ID: 2, Host: "db1", Key: "load", Type: "agent", ValueType: "float", DelayS: 600}},
		Macros:        []api.MonitorMacro{{Name: "{$PASSWORD}", Secret: "db-password"}},
		Rules:         []api.MonitorRule{{Name: "lan", Proxy: "dc1", Range: "10.0.0.1-9", DelayS: 3600, Checks: []api.MonitorCheck{{Type: "tcp", Ports: "22"}}}},
		Registrations: []api.MonitorRegistration{{Host: "db2", Proxy: "dc1", IP: "10.0.0.22", Port: 10050, Since: moment}},
		Discoveries:   []api.MonitorDiscovery{{Rule: "lan", Proxy: "dc1", Check: "tcp", IP: "10.0.0.2", Port: 22, Up: true, Since: moment}},
		Tasks:         []api.MonitorTask{commandTask(api.MonitorTaskDone)},
		Unknown:       []api.MonitorContact{contact},
	}
	return &fake{handlers: map[string]handler{
		api.MonitorPut: say(api.MonitorPutAnswer{Added: 1}), api.MonitorRemove: say(api.Written{}), api.MonitorTaskRun: say(api.Written{ID: "9"}),
		api.MonitorList: func(body []byte) (any, error) {
			if strings.Contains(string(body), "nothing") {
				return api.MonitorListAnswer{Silent: []string{"k3"}}, nil
			}
			return all, nil
		},
		api.HistoryStatus: say(api.HistoryStatusAnswer{Keepers: []api.HistoryKeeper{
			{Name: "k1", Values: 8, Bytes: 1 << 20, MaxBytes: 1 << 30, Oldest: moment, CaughtUp: true}, {Name: "k2", MaxBytes: 1 << 30}, {Name: "k3", Problem: "no answer"},
		}}),
		api.HistoryRead: func(body []byte) (any, error) {
			var r api.HistoryReadRequest
			err := json.Unmarshal(body, &r)
			values := slices.DeleteFunc(measured("1", "2", "4", "timeout", "8"), func(v api.HistoryValue) bool {
				return v.Item != r.Item || v.Time().Before(r.From) || !r.Before.IsZero() && !v.Time().Before(r.Before)
			})
			older := max(0, len(values)-min(3, r.Limit))
			return api.HistoryReadAnswer{Values: values[older:], More: older > 0}, err
		},
	}}
}

func commandTask(state string) api.MonitorTask {
	return api.MonitorTask{ID: 9, MonitorTaskRequest: api.MonitorTaskRequest{Host: "db1", Command: "uptime", Via: "agent"},
		Proxy: "dc1", By: "ada@bastion", From: "10.0.0.9:4000", Created: moment, Updated: moment, State: state, Output: "up 3 days\x1b[2J"}
}

// measured returns one value a second, up to the fixtures' moment.
func measured(texts ...string) (values []api.HistoryValue) {
	for i, text := range texts {
		values = append(values, api.HistoryValue{Item: 2, Clock: moment.Unix() - int64(len(texts)-i), Value: text, Unsupported: text == "timeout"})
	}
	return values
}

func TestMonitorCommands(t *testing.T) {
	for format, lines := range map[string][]string{
		printer.Table: {
			"proxy add dc1 --allow 10.1.0.5,10.2.0.0/16 --commands --subject CN=dc1", "proxy add dmz --address dmz --config-every 1d --data-every 5 --replace",
			"host add db1 --proxy dc1 --address db1 --datasource db1:3306", `item add db1 load[a,b] --every 1m30s --step regex,"(a,b)",\1 --step multiplier,8`,
			"macro add PORT --host db1 --value 3306", "rule add lan --proxy dc1 --range 10.0.0.1-9 --check tcp:22,80 --check agent:10050:system.uname",
			"proxy remove dc1", "host remove db1", "item remove db1 load", "macro remove PORT --host db1", "rule remove lan", "registration remove db2",
			"proxy list", "host list", "item list", "macro list", "rule list", "registration list", "discovery", "availability", "unknown", "status",
			"task list", "task show 9", "task run db1 load --wait 0", "task run db1 --command uptime --via ssh --user ada --password-secret ssh --ttl 1m",
			"history db1 load", "history db1 load --limit 4 --csv", "history db1 load --since 3s --tail 0", "history db1 load --until 2026-03-01",
		},
		printer.JSON: {"host add db1", "availability", "host list --proxy nothing", "task show 9", "history db1 load --limit 1"},
	} {
		golden(t, filepath.Join(format, "monitor.txt"), transcript(monitored, format, lists.Map(lines, func(line string) string { return "monitor " + line })))
	}
}

func TestMonitorMistakesChangeNothing(t *testing.T) {
	for line, code := range map[string]int{
		"proxy add dc1 --allow everybody":        ExitBadInput,
		"item add db1 load --every 0":            ExitUsage,
		"item add db1 load --every 1500ms":       ExitUsage,
		"item add db1 load --step=":              ExitBadInput,
		"item remove db1":                        ExitUsage,
		"macro add {} --value 1":                 ExitBadInput,
		"macro remove PORT --host=":              ExitUsage,
		"task run db1":                           ExitUsage,
		"task run db1 load --command uptime":     ExitUsage,
		"task show nothing":                      ExitBadInput,
		"history db1 nothing":                    ExitBadInput,
		"history db1 load --since 1772330584":    ExitUsage,
		"history db1 load --since 1h --until 2h": ExitUsage,
		"history db1 load --csv -o json":         ExitUsage,
	} {
		f := monitored()
		if got := f.run("monitor " + line); got.code != code || slices.ContainsFunc(f.calls, func(c call) bool { return c.Write }) {
			t.Errorf("%s: exit %d, want %d: %s%v", line, got.code, code, got.err, f.calls)
		}
	}
}

func TestMonitorTaskOutcomes(t *testing.T) {
	for state, code := range map[string]api.Code{
		api.MonitorTaskFailed: api.Common, api.MonitorTaskExpired: api.Common,
		api.MonitorTaskPending: api.OutcomeUnknown, api.MonitorTaskSent: api.OutcomeUnknown, api.MonitorTaskUnknown: api.OutcomeUnknown,
	} {
		f := monitored()
		f.handlers[api.MonitorList] = say(api.MonitorListAnswer{Tasks: []api.MonitorTask{commandTask(state)}})
		if got := f.run("monitor task run db1 --command uptime --wait 1ms -o json"); got.code != ExitFailed || !strings.Contains(got.out, fmt.Sprintf(`"code": %d`, code)) {
			t.Errorf("%s: %+v", state, got)
		}
	}
}

func TestAPartialHistoryIsExportedAndReported(t *testing.T) {
	const awkward = "a,\"b\"\n\x1b"
	f := monitored()
	f.handlers[api.HistoryRead] = say(api.HistoryReadAnswer{Values: measured(awkward), Partial: "k2 is silent"})
	got := f.run("monitor history db1 load --csv")
	records, err := csv.NewReader(strings.NewReader(got.out)).ReadAll()
	if err != nil || len(records) != 2 || records[1][1] != awkward || got.code != ExitUnhealthy || !strings.Contains(got.err, "k2 is silent") {
		t.Errorf("%+v: %v", got, err)
	}
}

func TestMonitorCompletion(t *testing.T) {
	for line, want := range map[string]string{"history d": "db1", "item remove db1 l": "load", "host add db2 --proxy d": "dc1"} {
		if got := monitored().run("__complete monitor " + line); !strings.HasPrefix(got.out, want+"\n") {
			t.Errorf("%s: %+v", line, got)
		}
	}
}
