package notify

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	confirmWithin = 2 * time.Second  // after a failover, for the heartbeats that show whether writes go on
	newsFor       = 10 * time.Minute // an older failover or crash is not told
	remembered    = 30 * time.Minute // after an incident's end; longer than newsFor
	regroupWithin = time.Minute      // after a time without a leader, for the hosts that are still starting
)

// tracker opens and ends the incidents of one term.
type tracker struct {
	Needs
	term     uint64
	watched  time.Duration // in looks
	troubles troubles
	crashes  crashes
	calm     map[string]calm // by the id of an open incident
}

func newTracker(needs Needs, term uint64) *tracker {
	return &tracker{Needs: needs, term: term, calm: map[string]calm{}}
}

// view is the fleet at one look.
type view struct {
	Needs
	state    *fsm.State
	findings []api.Finding
	targets  []target
	now      time.Time
}

func (t *tracker) look(ctx context.Context, targets []target) error {
	v := view{Needs: t.Needs, state: t.Env.Store.State(), targets: targets, now: t.Env.Now()}
	t.watched += lookEvery
	if len(targets) == 0 {
		t.troubles = nil
		return t.tidy(ctx, v)
	}
	v.findings = t.Health.Findings()
	t.troubles = t.troubles.after(v.weighed(), v.now)
	return errors.Join(t.tellFailovers(ctx, v), t.tellTroubles(ctx, v), t.tellCrashes(ctx, v), t.tellEnds(ctx, v), t.tidy(ctx, v))
}

func incidentID(key string, since int64) string {
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, key, "/", since)))
}

func (t *tracker) stored() []*fsm.Incident { return fsm.Incidents(t.Env.Store.State()) }

// incidentOf returns the open incident of a key, or a new one without a level.
func (t *tracker) incidentOf(key string, since time.Time) fsm.Incident {
	fresh := fsm.Incident{ID: incidentID(key, t.Env.Now().UnixNano()), Key: key, Since: since.UnixNano()}
	for _, row := range t.stored() {
		if row.Key == key && row.Ended == 0 {
			return *row
		}
		fresh.Flaps = fresh.Flaps || row.Key == key
	}
	return fresh
}

// audience lists the receivers of a group's incidents of a level. An incident without a group concerns every cluster.
func (v view) audience(group string, l level) (list []target) {
	g := v.state.Group(group)
	for _, to := range v.targets {
		if to.takes(l) && (g == nil || g.Cluster == to.Cluster) {
			list = append(list, to)
		}
	}
	return list
}

// witnesses is the audience without the receivers that were added after a time.
func (v view) witnesses(group string, l level, at int64) []target {
	return slices.DeleteFunc(v.audience(group, l), func(to target) bool {
		secret := fsm.SecretNamed(v.state, to.Secret)
		return secret != nil && secret.Created > at
	})
}

// tellFailovers tells of each completed failover, unless the receivers know already that its primary took no writes.
func (t *tracker) tellFailovers(ctx context.Context, v view) (failed error) {
	for _, s := range v.state.Switches() {
		g := v.state.Group(s.Group)
		if s.Kind != fsm.KindFailover || g == nil {
			continue
		}
		i := slices.IndexFunc(s.Steps, func(step fsm.Step) bool { return step.State == fsm.StateRepointing || step.State == fsm.StateDone })
		if i < 0 {
			continue
		}
		ended := s.Steps[i].Time
		age := v.now.Sub(display.Time(ended))
		covers := func(row *fsm.Incident) bool { return row.Group == s.Group && row.Switch >= s.Number }
		if age > newsFor || slices.ContainsFunc(t.stored(), covers) {
			continue
		}
		audience := v.witnesses(s.Group, urgent, ended)
		_, writes := v.writes(g)
		if len(audience) > 0 && (writes || min(age, t.watched) >= confirmWithin) {
			failed = errors.Join(failed, t.tellFailover(ctx, v, s, ended, audience))
		}
	}
	return failed
}

func (t *tracker) tellFailover(ctx context.Context, v view, s *fsm.Switch, ended int64, audience []target) error {
	shown, key := t.Health.ShowSwitch(v.state, s), t.Health.IncidentOf(v.state, s.FromAddress)
	row := t.incidentOf(key, display.Time(min(s.Steps[0].Time, ended-int64(shown.OutageMS*1e6))))
	if row.Level == writesStopped && row.Group == s.Group && s.MayBeLost == "" {
		audience = nil
	}
	l := urgent
	switch {
	case t.troubles[key].level == writesStopped:
		l = writesStopped
	case v.isStandby(s.Group): // it is recorded even if nobody is left to tell, or it would page after a promotion
		l = max(warning, row.Level)
		audience = slices.DeleteFunc(audience, func(to target) bool { return !to.takes(l) })
	}
	row.Group, row.Subject, row.Switch, row.Flaps = s.Group, s.FromAddress, s.Number, false
	return t.raise(ctx, row, l, v.ofFailover(s, shown, l), audience)
}

// regroups reports whether the fleet is starting again after an outage that the receivers know of.
func (t *tracker) regroups() bool {
	return t.watched < regroupWithin && slices.ContainsFunc(t.stored(), func(row *fsm.Incident) bool { return row.Key == outageKey && row.Ended == 0 })
}

// tellTroubles tells of the troubles that are new or worse. A receiver that was added meanwhile gets the open ones.
func (t *tracker) tellTroubles(ctx context.Context, v view) (failed error) {
	if t.regroups() {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(t.troubles)) {
		found := t.troubles[key]
		l := found.lasting()
		if l == harmless {
			continue
		}
		row := t.incidentOf(key, found.since)
		addition, grown := found.addition(row, v.now)
		if grown {
			found.Cause, found.Consequences = addition, nil
		}
		cause, worse := found.Cause, grown || l > row.Level
		audience := slices.DeleteFunc(v.audience(cause.Group, l), func(to target) bool {
			itself := cause.Kind == string(finding.ReceiverFailing) && cause.Subject == to.Name
			return itself || !worse && slices.Contains(row.Told, to.id())
		})
		if len(audience) == 0 {
			continue
		}
		row.Kinds = t.troubles[key].withKinds(row.Kinds)
		if row.Switch == 0 {
			row.Group, row.Subject = cause.Group, cause.Subject
		}
		failed = errors.Join(failed, t.raise(ctx, row, max(l, row.Level), v.ofTrouble(found, l), audience))
	}
	return failed
}

// raise gives an incident a level, and queues the message.
func (t *tracker) raise(ctx context.Context, row fsm.Incident, l level, m receiver.Message, audience []target) error {
	m.Event = receiver.Began
	var ids []string
	for _, to := range audience {
		ids = append(ids, to.id())
		if slices.Contains(row.Told, to.id()) {
			m.Event = receiver.Worse
		} else {
			row.Told = append(slices.Clip(row.Told), to.id())
		}
	}
	if len(ids) > 0 {
		row.Title = m.Plain().Title
	}
	row.Level = l
	delete(t.calm, row.ID)
	return t.record(ctx, row, m, ids)
}

func (t *tracker) record(ctx context.Context, row fsm.Incident, m receiver.Message, to []string) error {
	m.Incident, m.Group, m.Keeper, m.Time = row.ID, row.Group, t.Env.Name(), t.Env.Now().UTC()
	var content bytes.Buffer
	encoder := json.NewEncoder(&content)
	encoder.SetEscapeHTML(false) // markup would grow sixfold, beyond the bound of a message
	if err := encoder.Encode(m.Plain()); err != nil {
		return err
	}
	return propose.InTerm(ctx, t.Env, t.term, &fsm.RecordIncident{Incident: row, Content: content.Bytes(), To: to})
}

// tidy deletes old incidents, old messages, and the messages for removed receivers.
func (t *tracker) tidy(ctx context.Context, v view) (failed error) {
	for _, row := range fsm.Incidents(v.state) {
		if len(v.targets) == 0 || row.Ended != 0 && v.now.Sub(display.Time(row.Ended)) > remembered {
			delete(t.calm, row.ID)
			failed = errors.Join(failed, propose.InTerm(ctx, t.Env, t.term, &fsm.ForgetIncident{ID: row.ID}))
		}
	}
	for _, message := range fsm.Messages(v.state) {
		expired := v.now.Sub(display.Time(message.Time)) > messageLife
		for _, id := range message.To {
			if expired || !slices.ContainsFunc(v.targets, func(to target) bool { return to.id() == id }) {
				failed = errors.Join(failed, propose.InTerm(ctx, t.Env, t.term, &fsm.SettleMessage{Number: message.Number, Receiver: id}))
			}
		}
	}
	return failed
}
