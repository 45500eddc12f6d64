package restore

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
)

// preferSound replaces a doubted backup by the newest sound one that reaches the target, unless the user has named it.
func (p plan) preferSound(ctx context.Context) (plan, error) {
	if p.base.Doubt == "" || p.target.Backup != "" {
		return p, nil
	}
	for sound := p.catalog.Sound(); ; {
		base, found := sound.BaseOf(p.line, p.target.Time)
		if !found {
			return p, nil
		}
		other := p
		other.base, other.target.Backup, other.avoided = base, base.ID, p.base.Doubted()
		if ok, err := other.replaces(ctx, p.base); ok || err != nil {
			return other, err
		}
		sound.Backups = slices.DeleteFunc(sound.Backups, func(m full.Manifest) bool { return m.ID == base.ID })
	}
}

// replaces reports whether this host can restore the plan's backup, and replay it up to a later backup's position.
func (p plan) replaces(ctx context.Context, later full.Manifest) (bool, error) {
	if p.keys() != nil {
		return false, nil
	}
	if p.base.Version != later.Version {
		if _, lacking := flavorOf(ctx, p.base); lacking != nil {
			return false, context.Cause(ctx)
		}
	}
	if err := p.base.Present(ctx, p.catalog.Archive); full.Unusable(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	p, err := p.asForecast(ctx)
	if err != nil {
		return false, err
	}
	between := func(i history.Incident) bool { return p.base.Lacks(i) && !later.Lacks(i) }
	return p.line.Reach(p.base.Set()).Position.Covers(later.Set()) && !slices.ContainsFunc(p.line.Incidents(), between), nil
}

// doubt is the warning about a doubted backup that the plan uses or avoids, or "".
func (p plan) doubt() string {
	switch {
	case p.avoided != "":
		return "the older backup " + p.base.ID + " is used, because " + p.avoided
	case p.base.Doubt == "":
		return ""
	case p.target.Backup == "":
		return p.base.Doubted() + ". No sound backup reaches the target, so check the restored rows"
	}
	return p.base.Doubted() + ". Check the restored rows"
}
