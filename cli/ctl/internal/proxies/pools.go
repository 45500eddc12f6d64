package proxies

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// proxyPool is one proxy's pool of connections to one server.
type proxyPool struct {
	Proxy     string         `json:"proxy"`
	HostGroup string         `json:"hostGroup"`
	Server    string         `json:"server"`
	Limit     int            `json:"limit"`
	Open      int            `json:"open"`
	Idle      int            `json:"idle"`
	Waiting   int            `json:"waiting"`
	Pinned    map[string]int `json:"pinned"` // sessions, by reason
}

func poolsCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "pools", Short: "Show the connection pools, and why sessions are pinned", Args: cobra.NoArgs,
		Long: `Shows each proxy's pools of server connections. A pinned session keeps its connection
while it is idle. The command names each proxy that is up and does not answer.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			proxies, err := listProxies(cmd.Context(), a.Conn.Reader())
			if err != nil {
				return err
			}
			pools, silent := []*proxyPool{}, map[string]string{}
			var errs []error
			for _, p := range proxies {
				if p.Status != api.StatusUp {
					continue
				}
				var answer api.DebugAnswer
				var metrics []byte
				err := a.Conn.Read(cmd.Context(), api.DebugRelay, api.DebugRelayRequest{Role: api.RoleProxy, Name: p.Cluster + "/" + p.ID}, &answer)
				if err == nil {
					metrics, err = lookup.UnpackDaemonText(answer.Metrics)
				}
				errs = append(errs, err)
				if err != nil {
					silent[p.ID] = err.Error()
				}
				pools = append(pools, poolsIn(p.ID, string(metrics))...)
			}
			if len(silent) > 0 && len(silent) == len(errs) {
				return fmt.Errorf("no proxy has described its pools: %w", errors.Join(errs...))
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"pools": pools, "silent": silent}, Text: func(t *text.Writer) { poolTables(t, pools, silent) }})
		},
	}
}

// poolGauge matches a pool's gauge. The labels are sorted, and their values need no escapes.
var poolGauge = regexp.MustCompile(`(?m)^zero_proxy_pool_([a-z]+)\{host_group="([^"]*)",(?:reason="([^"]*)",)?server="([^"]*)"\} (\S+)$`)

// poolsIn finds the pools in a proxy's metrics.
func poolsIn(proxy, metrics string) (pools []*proxyPool) {
	for _, m := range poolGauge.FindAllStringSubmatch(metrics, -1) {
		value, err := strconv.ParseFloat(m[5], 64)
		if err != nil {
			continue // a line that was cut
		}
		i := slices.IndexFunc(pools, func(p *proxyPool) bool { return p.HostGroup == m[2] && p.Server == m[4] })
		if i < 0 {
			i, pools = len(pools), append(pools, &proxyPool{Proxy: proxy, HostGroup: m[2], Server: m[4], Pinned: map[string]int{}})
		}
		switch p, n := pools[i], int(value); m[1] {
		case "limit":
			p.Limit = n
		case "connections":
			p.Open = n
		case "idle":
			p.Idle = n
		case "waiting":
			p.Waiting = n
		case "pinned":
			p.Pinned[m[3]] = n
		}
	}
	return pools
}

func poolTables(t *text.Writer, pools []*proxyPool, silent map[string]string) {
	var rows, reasons [][]any
	for _, p := range pools {
		pinned := 0
		for _, reason := range slices.Sorted(maps.Keys(p.Pinned)) {
			pinned += p.Pinned[reason]
			reasons = append(reasons, []any{p.Proxy, p.HostGroup, p.Pinned[reason], reason})
		}
		rows = append(rows, []any{p.Proxy, p.HostGroup, p.Server, p.Limit, p.Open, p.Idle, pinned, p.Waiting})
	}
	if len(rows) == 0 {
		t.Line("no pool is in use")
	} else {
		t.Table([]string{"PROXY", "GROUP", "SERVER", "LIMIT", "OPEN", "IDLE", "PINNED", "WAITING"}, rows)
	}
	if len(reasons) > 0 {
		t.Title("Pinned sessions")
		t.Table([]string{"PROXY", "GROUP", "SESSIONS", "REASON"}, reasons)
	}
	for _, id := range slices.Sorted(maps.Keys(silent)) {
		t.Marked(text.Bad, "proxy %s did not answer: %s", id, silent[id])
	}
}
