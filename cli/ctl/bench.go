package ctl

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
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/literal"
)

// benchCommand is "zeroctl bench".
func (a *app) benchCommand() *cobra.Command {
	return group("bench", "Measure how fast the keepers answer",
		a.benchPutCommand(), a.benchGetCommand(), a.benchMixedCommand(), a.benchWatchCommand(), a.benchCleanCommand())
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

func (a *app) benchPutCommand() *cobra.Command {
	load := new(bench.Load)
	return loadFlags(&cobra.Command{
		Use: "put", Short: "Write key-value entries", Args: cobra.NoArgs,
		Long:    "Writes key-value entries with op 0. An answer means that a majority has the write on disk." + benchLong,
		Example: "  zeroctl bench put --clients 256 --size 1024 --duration 30s",
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.bench(cmd.Context(), load) },
	}, load)
}

func (a *app) benchGetCommand() *cobra.Command {
	load := &bench.Load{Reads: 100}
	return loadFlags(a.consistencyFlag(&cobra.Command{
		Use: "get", Short: "Read key-value entries", Args: cobra.NoArgs,
		Long: `Writes the key-value entries once, then reads them. Linearizable reads use op 0; leader and stale
reads use op 2. Stale reads are spread over all keepers.` + benchLong,
		Example: "  zeroctl bench get --clients 256\n  zeroctl bench get --consistency stale -o json",
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.bench(cmd.Context(), load) },
	}), load)
}

func (a *app) benchMixedCommand() *cobra.Command {
	load := new(bench.Load)
	cmd := loadFlags(a.consistencyFlag(&cobra.Command{
		Use: "mixed", Short: "Read and write key-value entries", Args: cobra.NoArgs,
		Long:    "Reads and writes concurrently, and reports the two separately." + benchLong,
		Example: "  zeroctl bench mixed --reads 50",
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.bench(cmd.Context(), load) },
	}), load)
	cmd.Flags().IntVar(&load.Reads, "reads", 90, "percent of the requests that read")
	return cmd
}

// maxBenchValue bounds --size: in base64 with its keys it must fit in a frame.
const maxBenchValue = maxSection

func (a *app) bench(ctx context.Context, load *bench.Load) error {
	if err := load.Check(); err != nil {
		return usage("%w", err)
	}
	if load.Size > maxBenchValue {
		return usage("--size %d: at most %d", load.Size, maxBenchValue)
	}
	var err error
	if load.Dial, err = a.benchDial(ctx); err != nil {
		return err
	}
	return a.benchAnswer(load.Run(ctx, a.live()))
}

func (a *app) benchAnswer(report *bench.Report, err error) error {
	if a.streams.ErrTTY {
		fmt.Fprint(a.streams.Err, "\r\x1b[K") // the live line
	}
	if err != nil {
		return err
	}
	return a.answer(output{JSON: report, Text: func(t *text) { benchText(t, report) }, Err: benchError(report)})
}

// benchDial picks the keepers and the protocol for the requested consistency.
func (a *app) benchDial(ctx context.Context) (func(context.Context) (bench.Conn, error), error) {
	addresses, err := a.benchAddresses(ctx)
	if err != nil {
		return nil, err
	}
	switch a.consistency {
	case "stale":
		var next atomic.Uint64
		return func(ctx context.Context) (bench.Conn, error) {
			return a.dialInvoke(ctx, addresses[(next.Add(1)-1)%uint64(len(addresses))], a.consistency)
		}, nil
	case "leader":
		return func(ctx context.Context) (bench.Conn, error) { return a.dialInvoke(ctx, addresses[0], a.consistency) }, nil
	}
	return func(ctx context.Context) (bench.Conn, error) { return a.dialPlain(ctx, addresses) }, nil
}

// benchAddresses returns the keepers' addresses.
func (a *app) benchAddresses(ctx context.Context) ([]string, error) {
	var list api.MemberListAnswer
	if err := a.read(ctx, api.MemberList, struct{}{}, &list); err != nil {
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
		return nil, failed(api.NoLeader, "the keepers name no member")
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
	return failed(api.Common, "no request was answered")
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
