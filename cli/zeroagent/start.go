package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	startPath  = "/startz"
	startLook  = 200 * time.Millisecond // poll interval
	startReply = 2 * time.Second        // timeout of one poll
	startText  = 4 << 10                // bytes of an answer that are read
)

// serveStart answers 200 if the database server may start, otherwise 503 with the reason.
func serveStart(env *daemon.Env, a *agent.Agent) {
	if env.HTTP == nil {
		return
	}
	env.HTTP.HandleFunc("GET "+startPath, func(w http.ResponseWriter, r *http.Request) {
		if err := a.MayStart(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, err := io.WriteString(w, "ok\n")
		if err != nil {
			env.Log.Debug("write whether the server may be started", "error", err)
		}
	})
}

// awaitStartCommand is for the database server's service manager.
func (o *options) awaitStartCommand() *cobra.Command {
	var (
		agentAddr string
		wait      time.Duration
	)
	cmd := &cobra.Command{
		Use:   "await-start",
		Short: "Wait until the agent knows in which role its database server must start",
		Long: `The service manager runs await-start before it starts the database server. After a
primary crashes, await-start waits until the keepers have replaced or kept that primary.
Only then does the --server-conf file say how the server must recover. Starting without
the wait is safe, but the server may need a rebuild. A MySQL primary waits so that the
proxies hold its reads before its recovery shows unacknowledged transactions, and so that
the agent can cut those from the binary log after a failover.

After --wait, await-start reports the timeout and exits with 0, so that the server still
starts. It reaches the agent at the --http address in the agent's settings file. If the
agent gets --http on its command line, pass the same flag here.`,
		Example: `  # /etc/systemd/system/mariadb.service.d/zero.conf
  [Service]
  ExecStartPre=-+/usr/bin/zeroagent await-start`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if wait <= 0 {
				return fmt.Errorf("--wait %v: want more than 0", wait)
			}
			address, err := agentAt(cmp.Or(agentAddr, flagOf(cmd, "http")))
			if err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "not waiting for the agent; the server is started as the file of --server-conf says now: %v\n", err)
				return nil
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), wait)
			defer cancel()
			if err := awaitStart(ctx, "http://"+address+startPath); err != nil && cmd.Context().Err() == nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "not waiting longer than %v for the agent; the server is started as the file of --server-conf says now: %v\n", wait, err)
			}
			return cmd.Context().Err()
		},
	}
	cmd.Flags().StringVar(&agentAddr, "agent", "", "host:port of the agent (default: --http)")
	cmd.Flags().DurationVar(&wait, "wait", 30*time.Second, "longest wait; keep it below the service's TimeoutStartSec")
	return cmd
}

// flagOf returns a setting's value, or "" for an unknown name.
func flagOf(cmd *cobra.Command, name string) string {
	if f := cmd.Flags().Lookup(name); f != nil {
		return f.Value.String()
	}
	return ""
}

// commandLog is the log of a subcommand, with the agent's level and format.
func commandLog(cmd *cobra.Command, name string, out io.Writer) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Name: "zeroagent." + name, Output: out,
		Level: hclog.LevelFromString(flagOf(cmd, "log-level")), JSONFormat: flagOf(cmd, "log-json") == "true",
	})
}

// agentAt turns the agent's listen address into an address to dial from the same host.
func agentAt(listen string) (string, error) {
	if listen == "" {
		return "", errors.New("it has no HTTP port: --http is empty")
	}
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return "", fmt.Errorf("--http %q: %w", listen, err)
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port), nil
}

// awaitStart polls until the server may start. If ctx ends first, it returns the last refusal.
func awaitStart(ctx context.Context, url string) error {
	var refusal error
	for {
		err := probe(ctx, url)
		if err == nil {
			return nil
		}
		if refusal == nil || ctx.Err() == nil { // a question that ctx has cut off gives no reason
			refusal = err
		}
		if !wait.Sleep(ctx, startLook) {
			return refusal
		}
	}
}

// errUnavailable is a working agent's refusal.
var errUnavailable = errors.New("503 Service Unavailable")

// probe asks one of the agent's health pages.
func probe(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, startReply)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("ask the agent: %w", err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, startText))
	switch {
	case err != nil:
		return fmt.Errorf("ask the agent: %w", err)
	case resp.StatusCode == http.StatusServiceUnavailable:
		return fmt.Errorf("%w: %s", errUnavailable, strings.TrimSpace(string(text)))
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(text)))
	}
	return nil
}
