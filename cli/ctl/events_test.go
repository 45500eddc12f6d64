package ctl

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const hostile = "x\n0-9 forged\x1b[2J\u009b\u202e\U000e0001"

var someEvents = []api.Event{
	{Cursor: "0-7", Time: time.Unix(1e9, 0).UTC(), Kind: api.EventChange, Role: "operator", Name: "anna", Proved: true, From: "10.0.0.1:40000",
		Request: api.BrakeSet, Subject: "on=true", Outcome: "ok", Detail: "storm", Count: 1},
	{Cursor: "0-8", Time: time.Unix(1e9, 0).UTC(), Kind: api.EventRefusal, Role: "client", Name: hostile, From: "10.0.0.2",
		Request: api.BrakeSet, Subject: hostile, Outcome: "refused", Code: api.Forbidden, Detail: hostile, Count: 12},
}

func TestEventsStayText(t *testing.T) {
	f := &fake{handlers: map[string]handler{api.EventList: say(api.EventListAnswer{Started: true, Events: someEvents, Dropped: []string{"refusal"}})}}
	table, lines := run{fake: f}.do("events").out, run{fake: f}.do("events", "-o", "json").out
	for out, want := range map[string]int{table: 4, lines: 3} {
		if strings.Count(out, "\n") != want || strings.ContainsAny(out, "\x1b\u009b\u202e\U000e0001") || !strings.Contains(out, "has dropped") {
			t.Errorf("%q", out)
		}
	}
	if !strings.Contains(table, "operator anna  ") || !strings.Contains(table, `"?  10.0.0.2`) || !strings.Contains(table, "count=12") {
		t.Error(table)
	}
	var last api.Event
	if err := json.Unmarshal([]byte(strings.Split(lines, "\n")[2]), &last); err != nil || last != someEvents[1] {
		t.Errorf("%+v, %v", last, err)
	}
}

func TestEventsFollowAndResume(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	file := filepath.Join(t.TempDir(), "cursor")
	if err := os.WriteFile(file, []byte("\ufeff0-6\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var asked []string
	f := &fake{handlers: map[string]handler{api.EventList: func(body []byte) (any, error) {
		var r api.EventListRequest
		err := json.Unmarshal(body, &r)
		switch asked = append(asked, r.After); len(asked) {
		case 1:
			return api.EventListAnswer{Started: true, Events: someEvents[:1], Cursor: "0-7", More: true}, err
		case 2:
			return nil, api.ErrBusy
		case 3:
			return api.EventListAnswer{Started: true, Events: someEvents[1:], Cursor: "0-8", More: true}, err
		}
		interrupt()
		return nil, ctx.Err()
	}}}
	got := run{fake: f, ctx: ctx}.do("events", "-o", "json", "--follow", "--cursor-file", file)
	saved, err := os.ReadFile(file)
	if got.code != 0 || strings.Count(got.out, "\n") != 2 || strings.Join(asked, " ") != "0-6 0-7 0-7 0-8" || string(saved) != "0-8\n" {
		t.Errorf("%+v after the cursors %v; the file has %q, %v", got, asked, saved, err)
	}
}

func TestEventsOfALogThatIsOff(t *testing.T) {
	f := &fake{handlers: map[string]handler{api.EventList: say(api.EventListAnswer{})}}
	if got := (run{fake: f}).do("events", "-o", "json"); got.code == 0 || got.out != "" || !strings.Contains(got.err, "zeroctl events start") {
		t.Errorf("%+v", got)
	}
}
