package main

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/transport/api"
)

func (o *options) reloadCommand() *cobra.Command {
	return &cobra.Command{
		Use: "reload", Short: "Replace the running process without refusing a login or closing a session", Args: cobra.NoArgs,
		Long: `Asks the proxy of --data to start its program again, and waits until the new process has the ports.
The old process serves its sessions until they end. After a failure it goes on as before.`,
		Example: "  zeroproxy reload --data /var/lib/zero/proxy",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.data == "" {
				return errors.New("--data is needed: it names the proxy to reload")
			}
			pid, err := reload.Reload(cmd.Context(), o.data)
			if err == nil {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "reloaded: process %d has the ports\n", pid)
			}
			return err
		},
	}
}

// serve starts the parts, and returns when the process must stop.
func (o *options) serve(ctx context.Context, env *daemon.Env) error {
	return o.process.Serve(ctx, reload.Daemon{
		Log: env.Log, Ready: func() { env.Ready(true) }, Stop: env.Stop, HandOver: env.HandOver, Drain: o.reloadDrain,
	})
}

// listenHTTP keeps a successor from answering health checks before it serves.
func (o *options) listenHTTP(address string, open func() (net.Listener, error)) (net.Listener, error) {
	ln, err := o.process.Listen("http "+address, open)
	if err != nil {
		return nil, o.process.Report(fmt.Errorf("--http: %w", err))
	}
	return o.process.Defer(ln), nil
}

// keepTrust adds the upkeep of the identity. It rests while a successor starts, so that the successor reads the current key.
func (o *options) keepTrust(ctx context.Context, env *daemon.Env, hello api.HelloRequest, admitted func() bool) (stop func()) {
	caller, end := link.Caller{Keepers: o.keepers, Hello: hello, Admitted: admitted}, func() {}
	begin := func(upkeep func(context.Context, link.Caller) (func(), error)) error {
		stop, err := upkeep(ctx, caller)
		if err == nil {
			end = stop
		}
		return err
	}
	start := func() error { return begin(o.network.KeepTrust) }
	stop = func() { end(); end = func() {} }
	o.process.Add(reload.Part{
		Start: start, Check: o.network.Revoked,
		Pause: func() func() error { stop(); return start },
		Release: func() {
			if err := begin(o.network.FollowTrust); err != nil {
				env.Log.Warn("this process keeps its certificate list until it ends", "error", err)
			}
		},
		Busy: func() (int, error) { return 0, o.network.Revoked() },
	})
	return stop
}
