package tasks

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Pauses between the clones of one server. Successful clones count too: a server that breaks again and again
// must not keep its donor busy.
const (
	firstPause   = time.Minute
	longestPause = 4 * time.Hour
	remembered   = 24 * time.Hour // how long a clone lengthens the pause, and how long a cancellation holds
)

// unstartedPause replaces firstPause after a clone that never began, because no donor has worked. A primary whose commits have
// just begun to wait reports no position, and its writes stand still until the next attempt.
const unstartedPause = 2 * time.Second

// An empty server loses nothing in a clone, and its group lacks a replica meanwhile. So only failures delay its next clone,
// and at most the last emptyFailures of them count.
const (
	emptyPause    = 2 * time.Second
	emptyFailures = 5
)

// byFilling starts the automatic clone of an empty server.
const byFilling = "auto_clone (empty server)"

// broken lists the servers that cannot rejoin and are not being rebuilt. A rewind rebuilds its own.
func (v view) broken() []string {
	return slices.DeleteFunc(slices.Clone(v.group.Datasources), func(address string) bool {
		s := v.servers[address]
		cannotRejoin := s.fresh && s.Tasks.Rebuild != "" && address != v.primary()
		leftAlone := s.apart == fsm.ApartHandsOff || s.apart == fsm.ApartAbandoned
		return !cannotRejoin || leftAlone || v.running(address, api.TaskClone) != ""
	})
}

// automatic fails unless the operators allow an automatic clone of a server now.
func (v view) automatic(address string) error {
	if !v.group.Settings.AutoClone && !v.resumes(address) {
		return refused("auto_clone is off")
	}
	if v.group.Site.Role == fsm.SiteFrozen && !v.servers[address].Empty && !v.resumes(address) { // R50
		return refused("the site is frozen, and %s may have writes that the other site lacks", address)
	}
	return v.unheld()
}

// unheld fails during maintenance, and while the brake is on.
func (v view) unheld() error {
	switch g, now := v.group, v.now.UnixNano(); {
	case g.Maintenance.Active(now):
		return api.Errorf(api.Maintenance, "automatic failover of host group %s is paused", g.Name)
	case v.brake.Active(now):
		return api.Errorf(api.Braked, "automatic failover is paused in the whole cluster")
	}
	return nil
}

// planAuto returns the donor for a broken server, or the reason why auto_clone waits.
func (v view) planAuto(address string) (string, error) {
	var own error
	switch s := v.servers[address]; {
	case slices.ContainsFunc(v.history(address, fsm.TaskClone), (*fsm.Task).Running): // the back-off needs the recorded outcome
		own = v.oneAtATime(address)
	case v.resumes(address): // nothing is left to protect
	case s.Tasks.Unsaved:
		own = refused("the errant transactions of %s are not saved", address)
	case !s.Empty && v.compared.Disputed(v.primary(), address): // a rewind does rebuild such a server, because it replaces the rows of all
		own = refused("the rows of %s differ from the primary's, and may be the only good copy", address)
	default:
		own = v.operatorsOwn(address)
	}
	if err := cmp.Or(v.automatic(address), own, v.backOff(address)); err != nil {
		return "", err
	}
	for _, other := range v.group.Datasources { // a silent agent may still be copying
		if last := v.recent(other); len(last) > 0 && last[0].Outcome.State == fsm.TaskLost && !v.servers[other].fresh {
			return "", refused("the outcome of the clone of %s is unknown", other)
		}
	}
	v = v.closingAgain(address)
	donor, err := v.plan(address, "")
	if table := eligibility.DisputedTable(v.compared, v.primary(), donor); err == nil && table != "" {
		return "", refused("the only possible donor, %s, differs from the primary in %s", donor, table)
	}
	if err == nil && !v.closing && donor == v.primary() && v.commitsWouldWait(address) {
		return "", refused("no other replica acknowledges, so the commits of %s would block the copy (set `clone_alone: true`)", donor)
	}
	return donor, err
}

// commitsWouldWait reports whether a MySQL primary has no acknowledging replica but the recipient. The clone plugin deletes
// the recipient's data first, and the primary's heartbeat shows waiting commits too late.
func (v view) commitsWouldWait(recipient string) bool {
	group := v.stops()
	return v.group.IsMySQL() && group.CommitsWait() && !group.Relieved(recipient)
}

// operatorsOwn refuses an automatic clone into a server whose data only an operator may replace.
func (v view) operatorsOwn(address string) error {
	switch s := v.servers[address]; {
	case !s.alive():
		return refused("%s does not answer, and an operator may be working on it", address)
	case s.DelayS > 0:
		return refused("%s is a delayed replica, whose older data may be wanted", address)
	case (s.apart == fsm.ApartObserver || s.apartAfterRebuild == fsm.ApartObserver) && s.Clients != nil && len(s.Clients.Filters) > 0:
		return refused("%s is a filtered read replica, and a clone would bring what its filters keep out", address)
	}
	return nil
}

// recent returns the remembered outcomes of a server's clones, newest first.
func (v view) recent(address string) []*fsm.Task {
	return slices.DeleteFunc(v.history(address, fsm.TaskClone), func(t *fsm.Task) bool { return v.now.Sub(time.Unix(0, t.Ended)) >= remembered })
}

// backOff fails during the pause after a server's last clone. A MySQL primary routinely needs a clone after a failover,
// so there a successful clone counts only until the group's next switch.
func (v view) backOff(address string) error {
	if recent := v.recent(address); v.servers[address].Empty {
		if done := slices.IndexFunc(recent, func(t *fsm.Task) bool { return t.Outcome.State == fsm.TaskDone }); done >= 0 {
			recent = recent[:done]
		}
		if deleting := slices.IndexFunc(recent, func(t *fsm.Task) bool { return t.By != byFilling }); deleting >= 0 && v.resumes(address) {
			recent = recent[:deleting+1] // earlier clones may have failed for the room that this one has made
		}
		return v.pauseAfter(recent[:min(len(recent), emptyFailures)], emptyPause)
	}
	counted := slices.DeleteFunc(v.recent(address), func(t *fsm.Task) bool {
		return t.By == byFilling && t.Outcome.State != fsm.TaskCancelled || v.group.Flavor == api.FlavorMySQL && t.Outcome.State == fsm.TaskDone && t.Ended < v.group.LastEnd
	})
	if len(counted) > 0 && counted[0].Outcome.State == fsm.TaskFailed && !counted[0].Reported {
		return v.pauseAfter(counted, unstartedPause)
	}
	return v.pauseAfter(counted, firstPause)
}

// pauseAfter fails during the pause after the newest task. Each older task makes the pause four times longer.
func (v view) pauseAfter(recent []*fsm.Task, pause time.Duration) error {
	if len(recent) == 0 {
		return nil
	}
	for range recent[1:] {
		pause = min(4*pause, longestPause)
	}
	last := recent[0]
	if last.Outcome.State == fsm.TaskCancelled {
		pause = remembered
	}
	if next := time.Unix(0, last.Ended).Add(pause); v.now.Before(next) {
		return refused("the last %s ended as %s, and the next starts at %s", last.Key.Kind, last.Outcome.State, next.UTC().Format(time.RFC3339))
	}
	return nil
}
