package setup

import (
	"context"
	"strconv"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// stepWriteAlone can be due again after it was done.
const stepWriteAlone = "write-alone"

const aloneRisk = "What a primary writes in asynchronous fallback has one copy. If it fails too, writes wait for its return, and if its disk is lost, so are those writes."

// aloneSteps carries out --write-alone, unless the group has that value already.
func (h *host) aloneSteps(ctx context.Context) ([]step, error) {
	if h.WriteAlone == nil {
		return nil, nil
	}
	if !h.has(api.RoleAgent) {
		return nil, refuse("--write-alone is a setting of this host's group: give it on a database host")
	}
	on := *h.WriteAlone
	if h.did(stepLast) {
		if now, err := h.fleet.writesAlone(ctx, h.Cluster, h.Group); err != nil || now == on {
			return nil, err
		}
	}
	text := "Turn write_alone off, so that writes wait while no replica acknowledges."
	if on {
		text = "Turn write_alone on, so that the primary goes on while no replica acknowledges."
		h.result.note(aloneRisk)
	}
	return []step{{stepWriteAlone, text, func(ctx context.Context) error {
		return h.fleet.edit(ctx, h.Cluster, "", "setup --write-alone", setWriteAlone(h.Group, on))
	}}}, nil
}

// offerAlone names the choice for each group that has no third server, unless the operator has just made it.
func (h *host) offerAlone(v view) {
	for _, g := range v.Groups {
		undecided := h.WriteAlone == nil && !g.WriteAlone && g.Policy != api.PolicyAvailable
		if undecided && len(g.Datasources) <= 2 && (h.Group == "" || h.Group == g.Name) {
			h.result.next("With only two servers in %s, the loss of either stops writes. `zeroctl setup --write-alone` on a database host lets the survivor go on in asynchronous fallback. %s",
				g.Name, aloneRisk)
		}
	}
}

// SetAlone gives the group the declared write_alone.
func (d Declared) SetAlone(ctx context.Context) error {
	if d.WriteAlone == nil {
		return nil
	}
	if now, err := d.fleet().writesAlone(ctx, d.Cluster, d.Name); err != nil || now == *d.WriteAlone {
		return err
	}
	return d.fleet().edit(ctx, d.Cluster, "", DeclaredReason, setWriteAlone(d.Name, *d.WriteAlone))
}

func setWriteAlone(group string, on bool) confedit.Edit {
	return confedit.SetGroupSwitch(group, "write_alone", strconv.FormatBool(on))
}

// writesAlone reads a group's write_alone from the live configuration.
func (f *fleet) writesAlone(ctx context.Context, cluster, group string) (bool, error) {
	g, err := f.configured(ctx, cluster, group)
	return g.Switch.WriteAlone, err
}

// configured reads a group from the live configuration.
func (f *fleet) configured(ctx context.Context, cluster, group string) (conf.HostGroup, error) {
	var live api.ConfigShowAnswer
	if err := f.read(ctx, api.ConfigShow, api.ConfigShowRequest{Cluster: cluster}, &live); err != nil {
		return conf.HostGroup{}, err
	}
	c, err := conf.Parse([]byte(live.Content), conf.Options{Dev: true})
	if err != nil {
		return conf.HostGroup{}, err
	}
	for _, g := range c.HostGroups {
		if g.Name == group {
			return g, nil
		}
	}
	return conf.HostGroup{}, refuse("the configuration %s has no host group %s: `zeroctl group list` shows the groups", cluster, group)
}
