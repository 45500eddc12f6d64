package identities

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// confirmWait is the time that the leader may take beyond a write, while the daemons confirm a new roster.
const confirmWait = 5 * time.Second

// allowances are the flags that name callers without a certificate.
type allowances struct{ op0, keep []string }

func (f *allowances) register(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.op0, "op0", nil, "serve plain op 0 to `network[=prefix,...]`, for the ids with these prefixes or for all; repeatable")
	cmd.Flags().StringSliceVar(&f.keep, "keep", nil, "`zabbix`: serve plain Zabbix on the keepers' port, under its own allow-lists")
}

func (f *allowances) rule() (rule api.PlainRule, err error) {
	for _, word := range f.keep {
		if word != api.PlainZabbix {
			return rule, exit.Usagef("--keep %q: want %s; clients of op 0 need --op0", word, api.PlainZabbix)
		}
		rule.Zabbix = true
	}
	for _, value := range f.op0 {
		from, prefixes, limited := strings.Cut(value, "=")
		var s api.PlainSections
		if s.From, err = sourceNetwork(from); err != nil {
			return rule, exit.Usagef("--op0: %w", err)
		}
		if limited {
			if s.Prefixes = strings.Split(prefixes, ","); slices.Contains(s.Prefixes, "") {
				return rule, exit.Usagef("--op0 %q has an empty prefix: leave out the \"=\" to allow every id", value)
			}
		}
		if slices.ContainsFunc(rule.Sections, func(other api.PlainSections) bool { return other.From == s.From }) {
			return rule, exit.Usagef("--op0 names %s twice: list its prefixes once, with commas", s.From)
		}
		rule.Sections = append(rule.Sections, s)
	}
	return rule, nil
}

// sourceNetwork reads an address or a network, and returns it in CIDR notation.
func sourceNetwork(s string) (string, error) {
	if address, err := netip.ParseAddr(s); err == nil {
		address = address.Unmap()
		return netip.PrefixFrom(address, address.BitLen()).String(), nil
	}
	network, err := netip.ParsePrefix(s)
	switch {
	case err != nil:
		return "", fmt.Errorf("%q: want an address or a network, such as 10.0.5.0/24", s)
	case network != network.Masked():
		return "", fmt.Errorf("%q: want the address %s or the network %s", s, network.Addr(), network.Masked())
	}
	return network.String(), nil
}

// allowFlag is the flag that makes an allowance. The prefixes come from callers, so the shell must not interpret them.
func allowFlag(s api.PlainSections) string {
	if len(s.Prefixes) == 0 {
		return "--op0 " + s.From
	}
	return "--op0 '" + s.From + "=" + strings.ReplaceAll(strings.Join(s.Prefixes, ","), "'", `'\''`) + "'"
}

func closeCommand(a *app.App) *cobra.Command {
	var (
		allow allowances
		force bool
		quiet time.Duration
	)
	cmd := &cobra.Command{
		Use: "close", Short: "Require mTLS: refuse every caller without a certificate", Args: cobra.NoArgs,
		Long: `Closes the fleet without a restart. The keepers refuse while a daemon has no certificate, or
while they have recently served a caller without one. The refusal lists each with its remedy.`,
		Example: "  zeroctl trust close\n  zeroctl trust close --keep zabbix --op0 10.0.5.0/24=host-,rack-",
		RunE: func(cmd *cobra.Command, _ []string) error {
			rule, err := allow.rule()
			if err != nil {
				return err
			}
			if quiet < time.Millisecond {
				return exit.Usagef("--quiet %s: want a millisecond or more", quiet)
			}
			return changeMode(cmd.Context(), a, api.TrustClose, api.CloseRequest{Allow: rule, QuietMs: quiet.Milliseconds(), Force: force})
		},
	}
	allow.register(cmd)
	cmd.Flags().DurationVar(&quiet, "quiet", 10*time.Minute, "how long a plain caller must have been gone; keepers remember a day, for nightly jobs")
	cmd.Flags().BoolVar(&force, "force", false, "require mTLS anyway, and lock out the listed daemons and callers")
	return cmd
}

func reopenCommand(a *app.App) *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use: "reopen", Short: "Serve callers without a certificate again", Args: cobra.NoArgs,
		Example: "  zeroctl trust reopen\n  zeroctl trust reopen --to open",
		RunE: func(cmd *cobra.Command, _ []string) error {
			mode := api.TrustMode(to)
			if mode != api.TrustMixed && mode != api.TrustOpen {
				return exit.Usagef("--to %q: want %s or %s", to, api.TrustMixed, api.TrustOpen)
			}
			return changeMode(cmd.Context(), a, api.TrustReopen, api.ReopenRequest{Mode: mode})
		},
	}
	cmd.Flags().StringVar(&to, "to", string(api.TrustMixed), "`mode` mixed (mTLS permissive), or open (off), in which a plain caller may also use an enrolled daemon's name")
	return cmd
}

func allowCommand(a *app.App) *cobra.Command {
	var (
		allow allowances
		drop  []string
	)
	cmd := &cobra.Command{
		Use: "allow", Short: "Change which plain callers are exempt from mTLS", Args: cobra.NoArgs,
		Example: "  zeroctl trust allow --op0 10.0.6.7=host-\n  zeroctl trust allow --drop 10.0.5.0/24 --drop zabbix",
		RunE: func(cmd *cobra.Command, _ []string) error {
			rule, err := allow.rule()
			if err != nil {
				return err
			}
			request := api.AllowRequest{Add: rule.Sections}
			if rule.Zabbix {
				request.Zabbix = new(true)
			}
			for _, word := range drop {
				if word == api.PlainZabbix {
					if rule.Zabbix {
						return exit.Usagef("--keep and --drop both name %s", word)
					}
					request.Zabbix = new(false)
					continue
				}
				from, err := sourceNetwork(word)
				if err != nil {
					return exit.Usagef("--drop: %w", err)
				}
				request.Remove = append(request.Remove, from)
			}
			if len(request.Add)+len(request.Remove) == 0 && request.Zabbix == nil {
				return exit.Usagef("give --op0, --keep or --drop; \"zeroctl trust status\" shows what is allowed")
			}
			return changeMode(cmd.Context(), a, api.TrustAllow, request)
		},
	}
	allow.register(cmd)
	cmd.Flags().StringSliceVar(&drop, "drop", nil, "withdraw the allowance of a `network`, or of zabbix")
	return cmd
}

// changeMode sends a request that a ModeAnswer answers. A refusal shows its obstacles.
func changeMode(ctx context.Context, a *app.App, name string, request any) error {
	var answer api.ModeAnswer
	err := writeTrust(ctx, a, name, request, &answer)
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Code == api.Conflict {
		var obstacles api.CloseObstacles
		if json.Unmarshal([]byte(refusal.Data), &obstacles) == nil {
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"obstacles": obstacles}, Err: err, Text: func(t *text.Writer) { obstaclesText(t, obstacles) }})
		}
	}
	if err != nil {
		return err
	}
	return a.Printer.Answer(printer.Output{JSON: answer, Text: func(t *text.Writer) {
		t.Line("the fleet is %s", modeText(answer.Mode))
		if len(answer.Behind) > 0 {
			t.Marked(text.Bad, "Not confirmed by %s. Each keeps the old rule on its own ports until it reaches the keepers.", strings.Join(answer.Behind, ", "))
		}
		plainRuleText(t, answer.Plain)
	}})
}
