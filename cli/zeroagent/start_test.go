package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/daemon/settings"
)

// TestAwaitStart: it waits for as long as the agent says no, and gives up with the reason.
func TestAwaitStart(t *testing.T) {
	var asked atomic.Int32
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != startPath {
			t.Errorf("asked %s", r.URL.Path)
		}
		switch n := asked.Add(1); {
		case n == -1: // the time is over during the second question
			giveUp()
			<-r.Context().Done()
		case n < 3:
			http.Error(w, "a switch is open", http.StatusServiceUnavailable)
		}
	}))
	defer agent.Close()
	if err := awaitStart(t.Context(), agent.URL+startPath); err != nil || asked.Load() != 3 {
		t.Errorf("asked %d times: %v", asked.Load(), err)
	}
	asked.Store(-3)
	if err := awaitStart(ctx, agent.URL+startPath); err == nil || !strings.Contains(err.Error(), "a switch is open") {
		t.Errorf("without a yes: %v", err)
	}
}

// TestAwaitStartFindsTheAgent wherever its --http listens, by the settings that both read; the
// line that init prints has it as well.
func TestAwaitStartFindsTheAgent(t *testing.T) {
	for listen, want := range map[string]string{
		"10.0.0.21:7301": "10.0.0.21:7301", ":7302": "localhost:7302", "0.0.0.0:7301": "localhost:7301", "[::]:7301": "localhost:7301", "[fd00::1]:7301": "[fd00::1]:7301",
		"": "", "7301": "",
	} {
		if got, err := agentAt(listen); got != want || (err != nil) != (want == "") {
			t.Errorf("--http %q: asked at %q, %v; want %q", listen, got, err, want)
		}
	}
	asked := make(chan struct{}, 1)
	agent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked <- struct{}{} }))
	defer agent.Close()
	address := strings.TrimPrefix(agent.URL, "http://")
	t.Setenv("ZERO_AGENT_PASSWORD", "a")
	t.Setenv("ZERO_REPLICATION_PASSWORD", "b")
	for _, args := range [][]string{
		{"await-start", "--http", address, "--wait", "10s"},
		{"init", "--print-sql", "--http", address, "--password-ref", "${env:ZERO_AGENT_PASSWORD}", "--replication-password-ref", "${env:ZERO_REPLICATION_PASSWORD}"},
	} {
		var out strings.Builder
		root := &cobra.Command{Use: "zeroagent", SilenceUsage: true}
		o := new(options)
		if _, err := settings.New("zeroagent", append(o.app().Flags, settings.Flag{Name: "http", Value: new(string), Usage: "HTTP port"}), root.PersistentFlags()); err != nil {
			t.Fatal(err)
		}
		root.AddCommand(o.awaitStartCommand(), o.initCommand())
		root.SetArgs(args)
		root.SetOut(&out)
		root.SetErr(&out)
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatalf("%v: %v", args, err)
		}
		if args[0] == "init" && !strings.Contains(out.String(), "zeroagent await-start --http "+address+"\n") {
			t.Errorf("init prints %s", out.String())
		}
	}
	if len(asked) != 1 {
		t.Error("the agent was not asked")
	}
}

// TestAwaitStartCommand: without an agent the server is started all the same, and it is said.
func TestAwaitStartCommand(t *testing.T) {
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	for _, test := range []struct {
		name, wait string
		fails      bool
		says       string
	}{
		{"no agent", "50ms", false, "not waiting longer than 50ms"},
		{"no wait", "0s", true, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			cmd := new(options).awaitStartCommand()
			var out strings.Builder
			cmd.SetErr(&out)
			cmd.SetOut(&out)
			cmd.SetArgs([]string{"--agent", strings.TrimPrefix(gone.URL, "http://"), "--wait", test.wait})
			err := cmd.ExecuteContext(t.Context())
			if (err != nil) != test.fails || !strings.Contains(out.String(), test.says) {
				t.Errorf("error %v, said %q", err, out.String())
			}
		})
	}
}
