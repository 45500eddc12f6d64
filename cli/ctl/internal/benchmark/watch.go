package benchmark

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
)

func watchCommand(a *app.App) *cobra.Command {
	var load bench.Watch
	cmd := &cobra.Command{
		Use: "watch", Short: "Watch entries that one client writes", Args: cobra.NoArgs,
		Long: `One client writes while the others watch, spread over the keepers. Latency runs from the
start of a write to the arrival of its event at one watcher.` + benchLong,
		Example: "  zeroctl bench watch --clients 1000 --rate 50",
		RunE:    func(cmd *cobra.Command, _ []string) error { return benchWatch(cmd.Context(), a, &load) },
	}
	f := cmd.Flags()
	f.IntVar(&load.Clients, "clients", 64, "number of watching connections")
	f.IntVar(&load.Rate, "rate", 50, "maximum writes per second")
	valueSizeFlag(f, &load.Size)
	f.IntVar(&load.Keys, "keys", 10_000, "number of keys, written in turn")
	f.DurationVar(&load.Duration, "duration", 10*time.Second, "how long to measure")
	f.DurationVar(&load.Warmup, "warmup", time.Second, "warm-up time before measuring")
	return cmd
}

func benchWatch(ctx context.Context, a *app.App, load *bench.Watch) error {
	if err := load.Check(); err != nil {
		return exit.Usagef("%w", err)
	}
	if load.Size > maxBenchValue {
		return exit.Usagef("--size %d: at most %d", load.Size, maxBenchValue)
	}
	addresses, err := benchAddresses(ctx, a)
	if err != nil {
		return err
	}
	load.Dial = func(ctx context.Context) (bench.Conn, error) { return dialPlain(ctx, a, addresses) }
	load.Follow = func(ctx context.Context, begun func(), each func([]byte)) error {
		return followSections(ctx, a, addresses, begun, each)
	}
	report, err := load.Run(ctx, liveLine(a))
	return benchAnswer(a, report, err)
}

// followSections watches the load's sections with its own client, starting at a random keeper.
func followSections(ctx context.Context, a *app.App, addresses []string, begun func(), each func([]byte)) error {
	client, err := a.Conn.Network().Keepers(connection.Introduce(a.Conn.Network(), addresses))
	if err != nil {
		return err
	}
	defer client.Close()
	request := api.WatchRequest{Kinds: []string{api.WatchSection}, Prefix: []byte(bench.KeyPrefix)}
	return client.Watch(ctx, request, func(line api.WatchLine) error {
		if line.Begin != nil {
			begun()
		}
		for _, event := range line.Events {
			each(event.Data)
		}
		return nil
	})
}
