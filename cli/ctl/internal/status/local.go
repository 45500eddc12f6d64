package status

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/proxies"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/localproxy"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// localAnswer is the JSON of "zeroctl status" on a local proxy's host.
type localAnswer struct {
	Healthy bool   `json:"healthy"`
	Verdict string `json:"verdict"`
	localproxy.Status
}

// localProxy returns the HTTP address of this host's local proxy, unless the caller has an identity with which to ask the keepers.
func localProxy(a *app.App) string {
	address := setup.LocalProxyHTTP()
	if address == "" {
		return ""
	}
	if identity, _, err := a.Conn.LoadIdentity(); identity != nil || err != nil {
		return ""
	}
	return address
}

func showLocal(ctx context.Context, a *app.App, address string, watch bool) error {
	for shown := ""; ctx.Err() == nil || !watch; wait.Sleep(ctx, watchEvery) {
		s, problem := readLocal(ctx, address)
		if !watch {
			return a.Printer.Answer(printer.Output{JSON: s, Text: s.text, Err: problem})
		}
		if now := fmt.Sprint(s); now != shown && ctx.Err() == nil {
			shown = now
			if err := a.Printer.Answer(printer.Output{JSON: s, Text: s.text}); err != nil {
				return err
			}
		}
	}
	return nil
}

func readLocal(ctx context.Context, address string) (_ localAnswer, problem error) {
	s, err := localproxy.Ask(ctx, address)
	if err != nil {
		s.Trouble = []string{fmt.Sprintf("zeroproxy gives no status (%v): `journalctl -u zeroproxy` says why", err)}
	}
	if len(s.Trouble) > 0 {
		return localAnswer{false, string(api.SeverityWarning), s}, exit.Unhealthyf("%s", view.Count(len(s.Trouble), "thing needs a look", "things need a look"))
	}
	return localAnswer{true, view.Healthy, s}, nil
}

func (s localAnswer) text(t *text.Writer) {
	for _, trouble := range s.Trouble {
		t.Marked(text.Bad, "%s", trouble)
	}
	if s.Healthy {
		t.Line("The local proxy is healthy.")
	}
	if s.Name != "" {
		t.Line("%s serves %s on %s and %s.", s.Name, s.Accounts, s.Address, s.Socket)
	}
	for _, group := range slices.Sorted(maps.Keys(s.Primaries)) {
		t.Line("Writes to %s go to %s.", group, s.Primaries[group])
	}
	t.Line(`"zeroctl status" on a database host shows the fleet.`)
}

// localProxyLines counts the fleet's local proxies, of which there may be hundreds.
func localProxyLines(t *text.Writer, list []api.Proxy, all bool) {
	if len(list) == 0 {
		return
	}
	t.Title("LOCAL PROXIES")
	if all {
		proxies.Table(t, list)
		return
	}
	up := slices.DeleteFunc(slices.Clone(list), func(p api.Proxy) bool { return p.Status != api.StatusUp })
	t.Line(`%d of %d are up. "zeroctl proxy list" shows them.`, len(up), len(list))
}
