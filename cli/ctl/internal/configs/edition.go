package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

func editionCommand(a *app.App) *cobra.Command {
	e := &Editor{App: a}
	var raise bool
	var allow consents
	cmd := ClusterFlag(&cobra.Command{
		Use: "edition", Short: "Show what the newest defaults version would change, or raise it", Args: cobra.NoArgs,
		Long: `Shows the live configuration's defaults version (its key "edition"), what the newest one
would change, and what its explicit keys keep. --raise publishes the same text with the newest
defaults version, and asks first on a terminal. The keepers refuse that until every keeper,
proxy and agent knows it. A change that admits accounts or deletes data also needs --allow.`,
		Example: "  zeroctl config edition\n  zeroctl config edition --raise --allow delete-data,admit-accounts",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !raise && len(allow) > 0 {
				return exit.Usagef("--allow needs --raise")
			}
			plan, err := planEdition(cmd.Context(), e)
			if err != nil {
				return err
			}
			if raise && plan.Edition < plan.Newest {
				return plan.raise(cmd.Context(), e, allow)
			}
			return a.Printer.Answer(printer.Output{JSON: plan, Text: plan.preview})
		},
	}, &e.Flags)
	cmd.Flags().BoolVar(&raise, "raise", false, "publish the configuration with the newest defaults version")
	cmd.Flags().BoolVar(&e.Yes, "yes", false, "raise without asking; this does not replace --allow")
	allowFlag(cmd, &allow)
	return cmd
}

// editionPlan is the step from a cluster's edition to the newest.
type editionPlan struct {
	Cluster  string        `json:"cluster"`
	ConfigID string        `json:"configId"` // the live version, also after raising
	Edition  int           `json:"edition"`  // of that version
	Newest   int           `json:"newest"`
	Raised   bool          `json:"raised"`
	Changes  []conf.Effect `json:"changes"`
	Kept     []conf.Effect `json:"kept"`

	content string // with the newest edition
}

func planEdition(ctx context.Context, e *Editor) (*editionPlan, error) {
	version, live, err := e.Live(ctx)
	if err != nil {
		return nil, err
	}
	content, err := confedit.RaiseEdition(conf.NewestEdition)(version.Content)
	if err != nil {
		return nil, exit.BadInputf("%w", err)
	}
	next, err := conf.Parse([]byte(content), conf.Options{Dev: true})
	if err != nil {
		return nil, err
	}
	changes, kept := conf.EditionEffects(live, next)
	return &editionPlan{
		Cluster: version.Cluster, ConfigID: version.ConfigID, Edition: live.Edition, Newest: next.Edition,
		Changes: append([]conf.Effect{}, changes...), Kept: append([]conf.Effect{}, kept...), content: content,
	}, nil
}

// raise publishes the plan, unless another version has become live meanwhile.
func (p *editionPlan) raise(ctx context.Context, e *Editor, allow consents) error {
	a := e.App
	asks := a.Streams.InTTY && !e.Yes
	if asks {
		if err := p.confirm(ctx, a); err != nil {
			return fmt.Errorf("nothing was published: %w", err)
		}
	}
	request := api.ConfigPushRequest{Content: p.content, Comment: fmt.Sprint("edition ", p.Newest), Edit: true, Expect: p.ConfigID, Allow: allow.String()}
	var pushed api.ConfigPushAnswer
	if err := a.Conn.Write(ctx, PushWait, api.ConfigPush, request, &pushed); err != nil {
		return explainOldLeader(ctx, a, p.Newest, err)
	}
	if err := e.judge(pushed); err != nil {
		return err
	}
	p.ConfigID, p.Edition, p.Raised = pushed.ConfigID, p.Newest, true
	return a.Printer.Answer(printer.Output{JSON: p, Text: func(t *text.Writer) {
		t.Line("Cluster %s has defaults version %d now, in configuration version %s. `zeroctl config rollback` takes that back.", p.Cluster, p.Edition, p.ConfigID)
		if !asks {
			p.effects(t)
		}
	}})
}

func (p *editionPlan) confirm(ctx context.Context, a *app.App) error {
	t := text.NewWriter(a.Streams.Err, a.Streams.Color(a.Streams.ErrTTY))
	t.Line("Cluster %s has defaults version %d.", p.Cluster, p.Edition)
	p.effects(t)
	if err := t.Flush(); err != nil {
		return fmt.Errorf("write the question: %w", err)
	}
	return input.Confirm(ctx, a, fmt.Sprintf("Raise it to %d?", p.Newest))
}

func (p *editionPlan) preview(t *text.Writer) {
	if p.Edition == p.Newest {
		t.Line("Cluster %s has defaults version %d, the newest that this zeroctl knows.", p.Cluster, p.Edition)
		p.effects(t)
		return
	}
	t.Line("Cluster %s has defaults version %d. The newest is %d.", p.Cluster, p.Edition, p.Newest)
	if len(p.Changes) == 0 {
		t.Line("It would change no behaviour of this configuration.")
	}
	p.effects(t)
	command := "zeroctl config edition --cluster " + p.Cluster + " --raise"
	for _, word := range conf.Consents() {
		if slices.ContainsFunc(p.Changes, func(e conf.Effect) bool { return e.Consent == word }) {
			command += " --allow " + word
		}
	}
	t.Title("NEXT")
	if len(p.Changes) > 0 {
		t.Line("To keep a value, first write its key into the configuration.")
	}
	t.Line("To raise the defaults version, run `%s`.", command)
}

func (p *editionPlan) effects(t *text.Writer) {
	changesText(t, fmt.Sprint("CHANGES WITH DEFAULTS VERSION ", p.Newest), p.Changes, p.Newest)
	if len(p.Kept) > 0 {
		t.Title("KEPT BY EXPLICIT KEYS")
	}
	for _, e := range p.Kept {
		t.Line("%s", e)
	}
}

// changesText shows the changes that lead to a configuration of that edition.
func changesText(t *text.Writer, title string, changes []conf.Effect, edition int) {
	if len(changes) > 0 {
		t.Title(title)
	}
	for _, e := range changes {
		if e.Consent == "" {
			t.Line("%s", e)
		} else {
			t.Marked(text.Bad, "%s (needs --allow %s)", e, e.Consent)
		}
		if e.Edition > edition {
			t.Marked(text.Bad, "  This no longer holds: %s", e.Doc)
		} else {
			t.Line("  %s", e.Doc)
		}
	}
}

// explainOldLeader adds the keepers to upgrade to the refusal of a leader that may not know the edition. Such a leader
// only reports a mistake in the document.
func explainOldLeader(ctx context.Context, a *app.App, edition int, refusal error) error {
	if edition == 0 || exit.APICode(refusal) != api.ConfigCheck {
		return refusal
	}
	var cluster api.ClusterViewAnswer
	if err := a.Conn.Read(ctx, api.ClusterView, struct{}{}, &cluster); err != nil {
		return fmt.Errorf("%w (the keepers' versions could not be read: %v)", refusal, err)
	}
	level, _ := fsm.Needs(fsm.Header{}, &fsm.PublishConfig{Groups: []fsm.GroupSpec{{Settings: fsm.Settings{Edition: edition}}}})
	var older []string
	for _, m := range cluster.Members {
		if m.FeatureLevel < level {
			older = append(older, fmt.Sprintf("upgrade keeper %s (version %s)", cmp.Or(m.Name, m.Address), cmp.Or(m.Version, "unknown")))
		}
	}
	if len(older) == 0 {
		return refusal
	}
	return api.Errorf(api.UpgradeFirst, "every keeper, proxy and agent must know defaults version %d: %s. The leader answered: %v", edition, strings.Join(older, "; "), refusal)
}
