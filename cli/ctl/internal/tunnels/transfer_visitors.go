package tunnels

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/transport/api"
)

// visitorFlags are a transfer's rules for its visitors.
type visitorFlags struct {
	allowFrom     []string
	proxyProtocol int
}

func (v *visitorFlags) define(flags *pflag.FlagSet) {
	flags.StringSliceVar(&v.allowFrom, "allow-from", nil, "admit only visitors in `network,...` (default: everybody)")
	flags.IntVar(&v.proxyProtocol, "proxy-protocol", 0, "send the target a PROXY header of `version` 1 or 2; not for udp and socks5")
}

// apply puts the flags into spec.
func (v visitorFlags) apply(given func(string) bool, spec *api.TransferSpec) error {
	spec.AllowFrom, spec.ProxyProtocol = strings.Join(lists.Map(v.allowFrom, strings.TrimSpace), ","), v.proxyProtocol
	if given("allow-from") && spec.AllowFrom == "" { // perhaps a variable that is not set
		return exit.Usagef("--allow-from is empty: name a network, or omit the flag to admit everybody")
	}
	return nil
}

// keepersKnow refuses a transfer for which a keeper is too old.
// That keeper would drop the rules for visitors, and would take a port of the nodes or a wildcard for a mistake.
func keepersKnow(ctx context.Context, a *app.App, spec api.TransferSpec) error {
	var subject string
	switch {
	case spec.HasVisitorRules():
		subject = "--allow-from and --proxy-protocol need"
	case spec.OnNodePort():
		subject = "--port needs"
	case strings.HasPrefix(spec.ListenAddr, "*."):
		subject = "a wildcard in --host needs"
	default:
		return nil
	}
	var cluster api.ClusterViewAnswer
	if err := a.Conn.Read(ctx, api.ClusterView, struct{}{}, &cluster); err != nil {
		return err
	}
	if i := slices.IndexFunc(cluster.Members, func(m api.Member) bool { return m.FeatureLevel < api.VisitorRulesLevel }); i >= 0 {
		return api.Errorf(api.UpgradeFirst, "%s feature level %d: upgrade keeper %s first", subject, api.VisitorRulesLevel, cluster.Members[i].Name)
	}
	return nil
}

// visitorsCell shows a transfer's rules for its visitors.
func visitorsCell(t api.TransferSpec) string {
	text := "all"
	if networks := strings.Split(t.AllowFrom, ","); len(networks) > 2 {
		text = fmt.Sprintf("%s and %d more", networks[0], len(networks)-1)
	} else if t.AllowFrom != "" {
		text = t.AllowFrom
	}
	if t.ProxyProtocol != 0 {
		text += fmt.Sprintf(" (PROXY v%d)", t.ProxyProtocol)
	}
	return text
}
