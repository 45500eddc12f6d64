package identities

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// shortKey is how many hex digits of a key or a CA's hash a table shows.
const shortKey = 12

// modeMeans says whom each mode lets in.
var modeMeans = map[api.TrustMode]string{
	api.TrustOpen:   "whoever reaches a keeper may do anything",
	api.TrustMixed:  "enrolled programs use TLS, but a caller without a certificate may still do anything",
	api.TrustClosed: "every caller needs a certificate",
}

// trustStatus is the JSON of "zeroctl trust status".
type trustStatus struct {
	api.TrustStatusAnswer
	You *api.Identity `json:"you,omitempty"` // nil: zeroctl called without a certificate
}

func readTrust(ctx context.Context, a *app.App) (*trustStatus, error) {
	var s trustStatus
	if err := a.Conn.Read(ctx, api.TrustStatus, struct{}{}, &s.TrustStatusAnswer); err != nil {
		return nil, err
	}
	s.Mode = cmp.Or(s.Mode, api.TrustOpen)
	if you, ok := a.Conn.Network().Trust.Identity(); ok {
		s.You = &you
	}
	return &s, nil
}

func statusCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Show the mTLS mode, and whom requiring mTLS would lock out", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := readTrust(cmd.Context(), a)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: s, Text: s.text})
		},
	}
}

func (s *trustStatus) text(t *text.Writer) {
	you, enrolled := "no identity", 0
	if s.You != nil {
		you = s.You.Role + " " + s.You.Name
	}
	for _, e := range s.Identities {
		if e.Revoked.IsZero() {
			enrolled++
		}
	}
	t.Fields("mode", modeText(s.Mode), "fleet", s.Fleet, "you", you, "CA", strings.Join(lists.Map(s.Authorities, shorten), ", "),
		"identities", fmt.Sprintf("%d enrolled, %d revoked", enrolled, len(s.Identities)-enrolled))
	if len(s.Keepers) > 0 {
		t.Title("KEEPERS")
		t.Table([]string{"NAME", "CERTIFICATE", "CA", "CA KEY", "CERTIFICATE LIST", "ERROR"}, lists.Map(s.Keepers, func(k api.KeeperTrust) []any {
			if k.Error != "" {
				return []any{k.Name, "unknown", "", "unknown", "", text.Cell{Text: k.Error, Style: text.Bad}}
			}
			key := "no"
			if k.Identity != nil {
				key = "key " + shorten(k.Identity.Key)
			}
			return []any{k.Name, key, shorten(k.Authority), text.YesNo(k.Signs), k.Holds, ""}
		}))
	}
	if s.Problem != "" {
		t.Line("Problem: %s.", s.Problem)
	}
	if len(s.Tokens) > 0 {
		t.Title("JOIN SECRETS THAT STILL WORK")
		t.Table([]string{"ROLE", "NAME", "BY", "EXPIRES"}, lists.Map(s.Tokens, func(p api.PendingToken) []any {
			if p.Standing {
				return []any{p.Role, "any in " + cmp.Or(p.Cluster, "the fleet"), p.By, "never"}
			}
			return []any{p.Role, cmp.Or(p.Name, "any"), p.By, text.Minute(p.Expires)}
		}))
	}
	plainRuleText(t, s.Plain)
	switch {
	case s.Mode == api.TrustClosed:
	case s.Version == 0:
		t.Raw("\nTrust begins when every keeper has the join file of the same \"zeroctl trust init\".\n")
	case !obstaclesText(t, s.Obstacles):
		t.Raw("\nNobody would be locked out. \"zeroctl trust close\" closes the fleet.\n")
	}
}

// obstaclesText lists who would be locked out by closing, each kind with its remedy. It reports whether there is anybody.
func obstaclesText(t *text.Writer, o api.CloseObstacles) bool {
	if len(o.Unenrolled) > 0 {
		t.Title("DAEMONS WITHOUT A CERTIFICATE")
		t.Table([]string{"ROLE", "NAME", "SCOPE"}, lists.Map(o.Unenrolled, func(id api.Identity) []any { return []any{id.Role, id.Name, scopeText(id)} }))
		t.Line("Give each its join file, or a token of \"zeroctl trust token ROLE NAME\".")
	}
	if len(o.Callers) > 0 {
		t.Title("RECENT CALLERS WITHOUT A CERTIFICATE")
		t.Table([]string{"FROM", "PROTOCOL", "CLAIMS", "SECTION IDS", "LAST SEEN"}, lists.Map(o.Callers, func(c api.PlainCaller) []any {
			ids := strings.Join(c.IDs, ", ")
			if c.More {
				ids += ", …"
			}
			return []any{c.From, c.Protocol, strings.TrimSpace(c.Role + " " + c.Name), ids, text.Clock(c.Last)}
		}))
	}
	calls := func(protocol string) bool {
		return slices.ContainsFunc(o.Callers, func(c api.PlainCaller) bool { return c.Protocol == protocol })
	}
	if calls(api.PlainFrames) {
		t.Line("People and programs get identities from \"zeroctl trust issue\". If all of these have one by now, wait, or close with a shorter --quiet.")
	}
	if len(o.Proposed) > 0 {
		t.Line("To keep serving op 0, close with %s", strings.Join(lists.Map(o.Proposed, allowFlag), " "))
	}
	if calls(api.PlainZabbix) {
		t.Line("To keep serving Zabbix, close with --keep zabbix, or move it to the keepers' --zabbix-listen.")
	}
	if len(o.Silent) > 0 {
		t.Raw(fmt.Sprintf("\nThe callers of these keepers are unknown, because they did not answer: %s. Start or remove them.\n", strings.Join(o.Silent, ", ")))
	}
	return len(o.Unenrolled)+len(o.Callers)+len(o.Silent) > 0
}

func plainRuleText(t *text.Writer, rule api.PlainRule) {
	rows := lists.Map(rule.Sections, func(s api.PlainSections) []any {
		return []any{api.PlainOp0, s.From, cmp.Or(strings.Join(s.Prefixes, ", "), "any")}
	})
	if rule.Zabbix {
		rows = append(rows, []any{api.PlainZabbix, "its own allow-lists", ""})
	}
	if len(rows) > 0 {
		t.Title("ALLOWED WITHOUT A CERTIFICATE")
		t.Table([]string{"PROTOCOL", "FROM", "ID PREFIXES"}, rows)
	}
}

func listCommand(a *app.App) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "list", Short: "List the fleet's identities", Args: cobra.NoArgs,
		Long: `KEY is the identity's first key, which names it for "zeroctl trust revoke --key". ROTATED has the
key that a daemon uses now. BY is the operator who issued the certificate or its token.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := readTrust(cmd.Context(), a)
			if err != nil {
				return err
			}
			list := slices.DeleteFunc(append([]api.Enrolment{}, s.Identities...), func(e api.Enrolment) bool { return !all && !e.Revoked.IsZero() })
			whole := map[string]any{"identities": list}
			if len(s.Barred) > 0 {
				whole["barred"] = s.Barred
			}
			return a.Printer.Answer(printer.Output{JSON: whole, Text: func(t *text.Writer) {
				t.Table([]string{"ROLE", "NAME", "SCOPE", "KEY", "SINCE", "BY", "ROTATED", "STATE"}, lists.Map(list, func(e api.Enrolment) []any {
					return []any{e.Role, e.Name, scopeText(e.Identity), shorten(e.Key), text.Minute(e.Since), e.By, rotatedText(e), enrolmentState(e, a.Now())}
				}))
				if len(s.Barred) > 0 {
					t.Title("BARRED NAMES")
					t.Table([]string{"ROLE", "NAME", "SCOPE"}, lists.Map(s.Barred, func(id api.Identity) []any {
						return []any{id.Role, cmp.Or(id.Name, "(barred after the restored snapshot)"), scopeText(id)}
					}))
				}
			}})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also list the revoked ones")
	return cmd
}

func enrolmentState(e api.Enrolment, now time.Time) text.Cell {
	switch {
	case !e.Revoked.IsZero():
		return text.Cell{Text: "revoked " + text.Minute(e.Revoked), Style: text.Weak}
	case !e.Expires.IsZero() && !e.Expires.After(now):
		return text.Cell{Text: "expired " + text.Minute(e.Expires), Style: text.Bad}
	case !e.Ends.IsZero() && !e.Ends.After(now) && e.Replaced:
		return text.Cell{Text: "replaced, expired " + text.Minute(e.Ends), Style: text.Weak}
	case !e.Ends.IsZero() && !e.Ends.After(now):
		return text.Cell{Text: "expired " + text.Minute(e.Ends), Style: text.Bad}
	case e.Replaced:
		return text.Cell{Text: "replaced", Style: text.Weak}
	case !e.Ends.IsZero():
		return text.Cell{Text: "valid until " + text.Minute(e.Ends), Style: text.Plain}
	case e.RetiredCA:
		return text.Cell{Text: "CA retired; refused unless renewed", Style: text.Bad}
	case e.Expires.IsZero():
		return text.Cell{Text: "valid", Style: text.Plain}
	}
	return text.Cell{Text: "valid until " + text.Minute(e.Expires), Style: text.Plain}
}

func rotatedText(e api.Enrolment) string {
	if e.Current == "" {
		return ""
	}
	return text.Minute(e.Rotated) + " to " + shorten(e.Current)
}

// scopeText says what an identity is confined to.
func scopeText(id api.Identity) string {
	switch {
	case id.Accounts != "":
		return "cluster " + id.Cluster + ", local for " + id.Accounts
	case id.Cluster != "" && id.Node:
		return "cluster " + id.Cluster + ", node"
	case id.Cluster != "":
		return "cluster " + id.Cluster
	case len(id.Prefixes) > 0:
		return "sections " + strings.Join(id.Prefixes, "*, ") + "*"
	}
	return id.Datasource
}

func modeText(mode api.TrustMode) string {
	if means, ok := modeMeans[mode]; ok {
		return string(mode) + ": " + means
	}
	return string(mode)
}

func shorten(hash string) string { return hash[:min(len(hash), shortKey)] }
