package fsm

// ChangeSite replaces a group's Site, if that is still From. It makes every change that needs no fence with a position.
// The others are switches of KindDemote and KindPromote.
type ChangeSite struct {
	Group    string
	From, To Site
	Note     string // for the event log; empty: no event
}

func (*ChangeSite) commandType() Type { return typeChangeSite }

func (c *ChangeSite) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	if r := c.check(old); r != nil {
		return nil, r
	}
	g := *old
	g.Site = c.To
	if c.To.Role != c.From.Role {
		g.Site.Since = t.header.Time
	}
	switch {
	case c.changesRole():
		if c.To.Role == SiteFrozen {
			t.interrupt(&g, c.Note)
		}
		g.Generation++
		g.Step = StepIdle
	case c.To.Epoch != c.From.Epoch || c.To.Paired() != c.From.Paired():
		t.abortRoleSwitch(&g, c.Note)
	}
	t.put(tableGroups, &g)
	return nil, nil
}

func (c *ChangeSite) changesRole() bool {
	return c.To.Role != c.From.Role && !(c.To.Writes() && c.From.Writes())
}

func (c *ChangeSite) check(g *HostGroup) *Refusal {
	switch role := c.To.Role; {
	case g.Site != c.From:
		return refuse(CodeNotReady, "the role or the source of host group %s has just changed: try again", g.Name)
	case role != SiteMain && role != SiteStandby && role != SiteFrozen:
		return refuse(CodeBadRequest, "no role %.64q of a site", role)
	case c.To.Epoch < c.From.Epoch:
		return refuse(CodeBadRequest, "host group %s is at epoch %d, and cannot go back to %d", g.Name, c.From.Epoch, c.To.Epoch)
	case c.To.Yielded && (role != SiteStandby || c.From.Role != SiteStandby): // R48
		return refuse(CodeInvalidSwitch, "host group %s yields the right to write only by a demotion", g.Name)
	case !c.changesRole(), role == SiteFrozen: // R50: nothing delays a freeze
		return nil
	case role == SiteMain && (c.To.Tied() || !g.AwaitsCopy() || !c.From.Copy.Own): // R48
		return refuse(CodeInvalidSwitch, "host group %s becomes writable only by `zeroctl site promote`", g.Name)
	case g.IsFrozen():
		return refuse(CodeGroupFrozen, "host group %s is frozen: %s", g.Name, g.Frozen)
	case g.OpenSwitch != "":
		return refuse(CodeSwitchInProgress, "switch %s of host group %s is in progress: wait for it, or abort it", g.OpenSwitch, g.Name)
	case g.Rewind.IsOpen():
		return errRewinding(g)
	}
	return nil
}

// abortRoleSwitch has an uncommitted demotion or promotion rolled back, because its premise is gone.
func (t *txn) abortRoleSwitch(g *HostGroup, why string) {
	open := first[Switch](t.Txn, tableSwitches, key(g.OpenSwitch))
	if open == nil || open.Committed() || open.Kind != KindDemote && open.Kind != KindPromote {
		return
	}
	s := *open
	s.Abort = clip("the sites have changed: " + why)
	t.put(tableSwitches, &s)
}
