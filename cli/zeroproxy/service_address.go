package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/cli/internal/serviceaddress"
)

// addressCommand is the program of zeroaddress.service. It reads no settings.
func addressCommand() *cobra.Command {
	return &cobra.Command{
		Use: "hold-address", Short: "Run keepalived for the virtual IP (VIP)", Args: cobra.NoArgs, Hidden: true,
		Annotations: map[string]string{"zero/unread": "true"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			ln, err := net.FileListener(os.Stdin)
			if err != nil {
				return fmt.Errorf("only zeroaddress.socket starts this command: %w", err)
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, os.Interrupt)
			defer stop()
			return serviceaddress.Serve(ctx, ln, hclog.New(&hclog.LoggerOptions{Name: "zeroaddress"}))
		},
	}
}

// addressPart lets the proxy hold a service address. Its sessions last until ctx ends.
func (o *options) addressPart(ctx context.Context, d *clientPorts) reload.Part {
	return o.address.Part(serviceaddress.Proxy{
		Log: d.log, DataDir: o.data, Advertise: o.advertise, Bound: d.listeners[0].Addr(), Process: o.process, Dismiss: d.server.Dismiss,
		Serve:  func(ln net.Listener) { _ = d.server.Serve(ctx, ln) }, // it ends only with its listener
		Reader: o.readerAddress(), ExtraPorts: d.proxy.ExtraPorts, BesidePrimary: d.proxy.BesidePrimary,
		ServeReaders: func(ln net.Listener) { _ = d.server.ServeReaders(ctx, ln) },
		Fitness: func() int {
			if d.revoked() != nil || d.proxy.PortClosed() {
				return 0
			}
			return d.proxy.Fitness()
		},
	})
}
