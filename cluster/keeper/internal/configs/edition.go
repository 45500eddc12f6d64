package configs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// programsNamed bounds the programs that a refusal names.
const programsNamed = 50

// checkEdition refuses a higher edition until all programs know it, and a default that lacks its consent. A cluster's
// first version and an undo pass, because they change nothing that was in use.
func (pub *Publisher) checkEdition(state *fsm.State, e *draft, p *fsm.PublishConfig) error {
	version := state.LiveConfig(p.Cluster)
	if e.parsed.Edition == 0 || version == nil || e.undo {
		return nil
	}
	live, err := conf.Parse(version.Content, conf.Options{Dev: true})
	if err != nil {
		return api.Errorf(api.DataRead, "the defaults version of the live configuration %s is unknown, so first push a configuration without `edition`: %v", version.ConfigID, err)
	}
	if e.parsed.Edition > live.Edition {
		if steps := pub.stepsBefore(state, p, e.parsed.Edition); len(steps) > 0 {
			return api.Errorf(api.UpgradeFirst, "every keeper, proxy and agent of cluster %s must know defaults version %d: %s", p.Cluster, e.parsed.Edition, strings.Join(steps, "; "))
		}
	}
	changed, _ := conf.EditionEffects(live, e.parsed)
	return checkConsent(changed, strings.Split(e.allow, ","))
}

// stepsBefore says what to do about each program that is too old for an edition, or too silent to tell.
func (pub *Publisher) stepsBefore(state *fsm.State, p *fsm.PublishConfig, edition int) (steps []string) {
	upgrade := func(program, version string) {
		steps = append(steps, fmt.Sprintf("upgrade %s (version %s)", program, cmp.Or(version, "unknown")))
	}
	level, _ := fsm.Needs(fsm.Header{}, p)
	for _, m := range pub.Env.Members() {
		if m.FeatureLevel < level {
			upgrade("keeper "+cmp.Or(m.Name, m.Address), m.Version)
		}
	}
	for _, proxy := range state.Proxies(p.Cluster) {
		switch beat := pub.Presence.Proxy(proxy); {
		case beat.Fresh() && beat.KnowsEdition < edition && proxy.IsInstance():
			steps = append(steps, fmt.Sprintf("wait until the old process %s has ended its sessions after the reload, or restart proxy %s", proxy.ID, proxy.Name()))
		case beat.Fresh() && beat.KnowsEdition < edition:
			upgrade("proxy "+proxy.ID, proxy.Version)
		case !beat.Fresh() && proxy.Status != fsm.StatusUnreg:
			steps = append(steps, fmt.Sprintf("start the silent proxy %s, or run `zeroctl proxy unregister %[1]s`", proxy.ID))
		}
	}
	for _, spec := range p.Groups {
		for _, address := range spec.Datasources {
			switch beat := pub.Presence.Agent(address); {
			case beat.Fresh() && beat.KnowsEdition < edition:
				upgrade("the agent of "+address, beat.Version)
			case !beat.Fresh() && state.Agent(address) != nil:
				steps = append(steps, fmt.Sprintf("start the silent agent of %s, or run `zeroctl server remove %[1]s`", address))
			}
		}
	}
	if more := len(steps) - programsNamed; more > 0 {
		steps = append(steps[:programsNamed], fmt.Sprintf("and %d more", more))
	}
	return steps
}

// checkConsent refuses the changes whose consent is not among the allowed words.
func checkConsent(changed []conf.Effect, allowed []string) error {
	var missing []string
	for _, e := range changed {
		if e.Consent == "" || slices.Contains(allowed, e.Consent) {
			continue
		}
		text := fmt.Sprintf("defaults version %d changes %s. %s To agree, give zeroctl `--allow %s`", e.Edition, e, e.Doc, e.Consent)
		if e.Key != "" {
			text += fmt.Sprintf(". To decline, set %s to %s in the configuration", e.Key, e.Old)
		}
		missing = append(missing, text)
	}
	if len(missing) > 0 {
		return api.Errorf(api.Conflict, "nothing was published, because consent is missing: %s", strings.Join(missing, "; "))
	}
	return nil
}
