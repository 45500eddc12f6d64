package roster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// movePause is the pause between two checks of daemons that have enrolled, and are moving their links.
const movePause = 100 * time.Millisecond

func (r *Registrar) close(ctx context.Context, c *rpc.Request[api.CloseRequest]) (api.ModeAnswer, error) {
	if c.Body.QuietMs < 0 || c.Body.QuietMs > callerMemory.Milliseconds() {
		return api.ModeAnswer{}, api.Errorf(api.BadRequest, "the keepers remember plain callers for 24 hours: ask for a shorter quiet time")
	}
	quiet := cmp.Or(time.Duration(c.Body.QuietMs)*time.Millisecond, defaultQuiet)
	state, err := r.current(ctx)
	if err != nil {
		return api.ModeAnswer{}, err
	}
	row := state.Trust()
	rule := ruleOf(row.Plain)
	rule.Zabbix = rule.Zabbix || c.Body.Allow.Zabbix
	if rule.Sections, err = withNetworks(rule.Sections, c.Body.Allow.Sections); err != nil {
		return api.ModeAnswer{}, err
	}
	for deadline := time.Now().Add(confirmTime); row.Mode != fsm.TrustClosed && !c.Body.Force; {
		found := r.obstacles(r.askKeepers(ctx, reportRequest{Callers: true}), rule, quiet)
		if found.none() {
			break
		}
		if !found.moving || time.Now().After(deadline) || !wait.Sleep(ctx, movePause) {
			return api.ModeAnswer{}, refuseClose(found.CloseObstacles)
		}
	}
	return r.set(ctx, row, api.TrustClosed, rule)
}

func refuseClose(o api.CloseObstacles) error {
	var parts []string
	if len(o.Unenrolled) > 0 {
		parts = append(parts, "not enrolled: "+some(o.Unenrolled, describe)+" (give each its join file, or drop it)")
	}
	remedies := []struct{ protocol, remedy string }{
		{api.PlainFrames, "give each an identity"},
		{api.PlainOp0, "allow its network"},
		{api.PlainZabbix, "move it to --zabbix-listen, or close with --keep zabbix"},
	}
	for _, kind := range remedies {
		if callers := slices.DeleteFunc(slices.Clone(o.Callers), func(c api.PlainCaller) bool { return c.Protocol != kind.protocol }); len(callers) > 0 {
			parts = append(parts, fmt.Sprintf("plain %s from %s (%s)", kind.protocol, some(callers, describeCaller), kind.remedy))
		}
	}
	if len(o.Silent) > 0 {
		parts = append(parts, "not all plain callers are known of keeper "+strings.Join(o.Silent, ", ")+" (see `zeroctl trust status`)")
	}
	const most = 200 // of each list: a refusal must fit into one frame
	o.Unenrolled, o.Callers, o.Proposed = head(o.Unenrolled, most), head(o.Callers, most), head(o.Proposed, most)
	data, err := json.Marshal(o)
	if err != nil {
		return fmt.Errorf("list the obstacles to closing: %w", err)
	}
	return &api.Error{Code: api.Conflict, Data: string(data), Msg: "closing would lock callers out: " + strings.Join(parts, "; ")}
}

func head[T any](list []T, n int) []T { return list[:min(len(list), n)] }

// some describes the first few items of a list.
func some[T any](list []T, word func(T) string) string {
	const shown = 5
	var words []string
	for _, item := range head(list, shown) {
		words = append(words, word(item))
	}
	if len(list) > shown {
		words = append(words, fmt.Sprintf("%d more", len(list)-shown))
	}
	return strings.Join(words, ", ")
}

func describe(id api.Identity) string { return id.Role + " " + id.Name }

func describeCaller(c api.PlainCaller) string {
	if c.Role == "" {
		return c.From
	}
	return fmt.Sprintf("%s %q at %s", c.Role, c.Name, c.From)
}

func (r *Registrar) reopen(ctx context.Context, c *rpc.Request[api.ReopenRequest]) (api.ModeAnswer, error) {
	mode := cmp.Or(c.Body.Mode, api.TrustMixed)
	if mode != api.TrustMixed && mode != api.TrustOpen {
		return api.ModeAnswer{}, api.Errorf(api.BadRequest, "a fleet reopens to mixed or to open, not to %.64q", mode)
	}
	state, err := r.current(ctx)
	if err != nil {
		return api.ModeAnswer{}, err
	}
	row := state.Trust()
	return r.set(ctx, row, mode, ruleOf(row.Plain))
}

func (r *Registrar) allow(ctx context.Context, c *rpc.Request[api.AllowRequest]) (api.ModeAnswer, error) {
	state, err := r.current(ctx)
	if err != nil {
		return api.ModeAnswer{}, err
	}
	row := state.Trust()
	rule := ruleOf(row.Plain)
	if c.Body.Unbar != nil {
		if err := r.unbar(ctx, state, *c.Body.Unbar); err != nil {
			return api.ModeAnswer{}, err
		}
		if c.Body.Zabbix == nil && len(c.Body.Add)+len(c.Body.Remove) == 0 {
			return r.spread(ctx), nil
		}
	}
	if c.Body.Zabbix != nil {
		rule.Zabbix = *c.Body.Zabbix
	}
	for _, text := range c.Body.Remove {
		network, err := networkOf(text)
		if err != nil {
			return api.ModeAnswer{}, err
		}
		i := slices.IndexFunc(rule.Sections, func(s api.PlainSections) bool { return s.From == network })
		if i < 0 {
			return api.ModeAnswer{}, api.Errorf(api.KeyMissing, "op 0 is not allowed for the network %s: `zeroctl trust status` shows the networks", network)
		}
		rule.Sections = slices.Delete(rule.Sections, i, i+1)
	}
	if rule.Sections, err = withNetworks(rule.Sections, c.Body.Add); err != nil {
		return api.ModeAnswer{}, err
	}
	return r.set(ctx, row, api.TrustMode(row.Mode), rule)
}

// set changes the mode and the rule that were read in row, and waits briefly for the daemons.
func (r *Registrar) set(ctx context.Context, row *fsm.Trust, mode api.TrustMode, rule api.PlainRule) (api.ModeAnswer, error) {
	version := row.Version
	if now := r.env.Store.State().Trust(); now.Mode == row.Mode && now.Plain.Equal(row.Plain) { // a revocation or a rotation is no conflict
		version = now.Version
	}
	if err := r.propose(ctx, &fsm.SetTrust{Version: version, Mode: string(mode), Plain: storedRule(rule)}); err != nil {
		return api.ModeAnswer{}, err
	}
	return r.spread(ctx), nil
}

// withNetworks adds entries to a rule. They replace the stored entries of their networks, and add up among themselves.
func withNetworks(stored, added []api.PlainSections) ([]api.PlainSections, error) {
	var list []api.PlainSections
	for _, entry := range added {
		network, err := networkOf(entry.From)
		if err != nil {
			return nil, err
		}
		list = widen(list, api.PlainSections{From: network, Prefixes: entry.Prefixes})
	}
	for _, entry := range stored {
		if !slices.ContainsFunc(list, func(s api.PlainSections) bool { return s.From == entry.From }) {
			list = append(list, entry)
		}
	}
	slices.SortFunc(list, func(a, b api.PlainSections) int { return cmp.Compare(a.From, b.From) })
	return list, nil
}

// widen returns a list that also allows what entry does.
func widen(list []api.PlainSections, entry api.PlainSections) []api.PlainSections {
	all := len(entry.Prefixes) == 0 || slices.Contains(entry.Prefixes, "")
	i := slices.IndexFunc(list, func(s api.PlainSections) bool { return s.From == entry.From })
	if i < 0 {
		list, i = append(list, api.PlainSections{From: entry.From}), len(list)
	} else {
		all = all || len(list[i].Prefixes) == 0
	}
	list[i].Prefixes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(list[i].Prefixes, entry.Prefixes))))
	if all {
		list[i].Prefixes = nil
	}
	return list
}

// networkOf spells a network, or the network of one address, as the rule stores it.
func networkOf(text string) (string, error) {
	if address, err := netip.ParseAddr(text); err == nil {
		address = address.Unmap().WithZone("")
		return netip.PrefixFrom(address, address.BitLen()).String(), nil
	}
	switch network, err := netip.ParsePrefix(text); {
	case err != nil || network.Addr().Is4In6():
		return "", api.Errorf(api.BadRequest, "%.64q is neither an address nor a network such as 10.0.4.0/24", text)
	case network != network.Masked():
		return "", api.Errorf(api.BadRequest, "%s has bits beyond its length: write %s for the network, or %s for one host", text, network.Masked(), network.Addr())
	default:
		return network.String(), nil
	}
}
