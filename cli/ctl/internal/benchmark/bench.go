package benchmark

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/sections"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/literal"
)

// Command is "zeroctl bench".
func Command(a *app.App) *cobra.Command {
	return command.Parent("bench", "Measure how fast the keepers answer",
		putCommand(a), getCommand(a), mixedCommand(a), watchCommand(a), cleanCommand(a))
}

const benchLong = `

Each client has its own connection and one request in flight. The benchmark writes
real log entries, so take care with busy keepers. Its keys have the id "zero-bench"
and stay until "zeroctl bench clean".`

// loadFlags adds the flags that all loads share.
func loadFlags(cmd *cobra.Command, load *bench.Load) *cobra.Command {
	f := cmd.Flags()
	f.IntVar(&load.Clients, "clients", 64, "number of connections, each with one request in flight")
	valueSizeFlag(f, &load.Size)
	f.IntVar(&load.Keys, "keys", 10_000, "number of keys, picked at random")
	f.DurationVar(&load.Duration, "duration", 10*time.Second, "how long to measure")
	f.DurationVar(&load.Warmup, "warmup", time.Second, "warm-up time before measuring")
	return cmd
}

func putCommand(a *app.App) *cobra.Command {
	load := new(bench.Load)
	return loadFlags(&cobra.Command{
		Use: "put", Short: "Write key-value entries", Args: cobra.NoArgs,
		Long:    "Writes key-value entries with op 0. An answer means that a majority has the write on disk." + benchLong,
		Example: "  zeroctl bench put --clients 256 --size 1024 --duration 30s",
		RunE:    func(cmd *cobra.Command, _ []string) error { return runLoad(cmd.Context(), a, load) },
	}, load)
}

func getCommand(a *app.App) *cobra.Command {
	load := &bench.Load{Reads: 100}
	return loadFlags(command.ConsistencyFlag(a, &cobra.Command{
		Use: "get", Short: "Read key-value entries", Args: cobra.NoArgs,
		Long: `Writes the key-value entries once, then reads them. Linearizable reads use op 0; leader and stale
reads use op 2. Stale reads are spread over all keepers.` + benchLong,
		Example: "  zeroctl bench get --clients 256\n  zeroctl bench get --consistency stale -o json",
		RunE:    func(cmd *cobra.Command, _ []string) error { return runLoad(cmd.Context(), a, load) },
	}), load)
}

func mixedCommand(a *app.App) *cobra.Command {
	load := new(bench.Load)
	cmd := loadFlags(command.ConsistencyFlag(a, &cobra.Command{
		Use: "mixed", Short: "Read and write key-value entries", Args: cobra.NoArgs,
		Long:    "Reads and writes concurrently, and reports the two separately." + benchLong,
		Example: "  zeroctl bench mixed --reads 50",
		RunE:    func(cmd *cobra.Command, _ []string) error { return runLoad(cmd.Context(), a, load) },
	}), load)
	cmd.Flags().IntVar(&load.Reads, "reads", 90, "percent of the requests that read")
	return cmd
}

// maxBenchValue bounds --size: in base64 with its keys it must fit in a frame.
const maxBenchValue = sections.MaxData

func runLoad(ctx context.Context, a *app.App, load *bench.Load) error {
	if err := load.Check(); err != nil {
		return exit.Usagef("%w", err)
	}
	if load.Size > maxBenchValue {
		return exit.Usagef("--size %d: at most %d", load.Size, maxBenchValue)
	}
	var err error
	if load.Dial, err = benchDial(ctx, a); err != nil {
		return err
	}
	report, err := load.Run(ctx, liveLine(a))
	return benchAnswer(a, report, err)
}

func benchAnswer(a *app.App, report *bench.Report, err error) error {
	if a.Streams.ErrTTY {
		fmt.Fprint(a.Streams.Err, "\r\x1b[K") // the live line
	}
	if err != nil {
		return err
	}
	return a.Printer.Answer(printer.Output{JSON: report, Text: func(t *text.Writer) { benchText(t, report) }, Err: benchError(report)})
}

// benchDial picks the keepers and the protocol for the requested consistency.
func benchDial(ctx context.Context, a *app.App) (func(context.Context) (bench.Conn, error), error) {
	addresses, err := benchAddresses(ctx, a)
	if err != nil {
		return nil, err
	}
	switch a.Conn.Consistency {
	case "stale":
		var next atomic.Uint64
		return func(ctx context.Context) (bench.Conn, error) {
			return dialInvoke(ctx, a, addresses[(next.Add(1)-1)%uint64(len(addresses))], a.Conn.Consistency)
		}, nil
	case "leader":
		return func(ctx context.Context) (bench.Conn, error) {
			return dialInvoke(ctx, a, addresses[0], a.Conn.Consistency)
		}, nil
	}
	return func(ctx context.Context) (bench.Conn, error) { return dialPlain(ctx, a, addresses) }, nil
}

// benchAddresses returns the keepers' addresses.
func benchAddresses(ctx context.Context, a *app.App) ([]string, error) {
	var list api.MemberListAnswer
	if err := a.Conn.Read(ctx, api.MemberList, struct{}{}, &list); err != nil {
		return nil, err
	}
	// The leader comes first, because a follower would only forward.
	slices.SortStableFunc(list.Members, func(x, y api.Member) int {
		switch {
		case x.Leader == y.Leader:
			return 0
		case x.Leader:
			return -1
		}
		return 1
	})
	addresses := make([]string, len(list.Members))
	for i, m := range list.Members {
		addresses[i] = m.Address
	}
	if len(addresses) == 0 {
		return nil, exit.Failedf(api.NoLeader, "the keepers name no member")
	}
	return addresses, nil
}

// benchError returns an error if no request was answered.
func benchError(r *bench.Report) error {
	for _, result := range []*bench.Result{r.Put, r.Get, r.Watch} {
		if result != nil && result.Count > 0 {
			return nil
		}
	}
	return exit.Failedf(api.Common, "no request was answered")
}

// valueSizeFlag adds --size.
func valueSizeFlag(f *pflag.FlagSet, bytes *int) {
	const preset = 256
	*bytes = preset
	f.Func("size", "value `size` in bytes, or with a unit such as 4KiB", func(text string) error {
		n, err := literal.Size(text)
		*bytes = int(min(n, math.MaxInt32))
		return err
	})
	f.Lookup("size").DefValue = strconv.Itoa(preset)
}
