package notify

import (
	"bytes"
	"cmp"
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
	confirmWithin = 4 * time.Second  // after a failover, for the heartbeats that show whether writes go on
	newsFor       = 10 * time.Minute // an older failover or crash is not told
	remembered    = time.Hour        // after an incident's end; longer than newsFor
	regroupWithin = 20 * time.Second // after a time without a leader, for the hosts that are still starting
)

// tracker opens and ends the incidents of one term.
type tracker struct {
	Needs
	term     uint64
	watched  time.Duration // in looks
	groups   map[string]*condition
	troubles troubles // that bear on no group's availability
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
	groups   map[string]*condition
	targets  []target
	now      time.Time
}

func (t *tracker) look(ctx context.Context, targets []target) error {
	v := view{Needs: t.Needs, state: t.Env.Store.State(), targets: targets, now: t.Env.Now()}
	t.watched += lookEvery
	if len(targets) == 0 {
		t.troubles, t.groups = nil, nil
		return t.tidy(ctx, v)
	}
	v.findings = t.Health.Findings()
	t.observe(v)
	v.groups = t.groups
	return errors.Join(t.tellGroups(ctx, v), t.tellTroubles(ctx, v), t.tellCrashes(ctx, v), t.tellRebuilds(ctx, v), t.tellEnds(ctx, v), t.tidy(ctx, v))
}

// observe gives each group its findings, and keeps the others.
func (t *tracker) observe(v view) {
	all := v.weighed()
	others, groups := slices.Clone(all), map[string]*condition{}
	for _, g := range v.state.Groups() {
		c := t.groups[g.Name]
		if c == nil {
			c = &condition{}
		}
		belongs := v.availabilityOf(g)
		own := slices.DeleteFunc(slices.Clone(all), func(f api.Finding) bool { return !belongs(f) })
		c.look(t.Health.Reports(v.state, g, v.findings), own, v.now)
		others = slices.DeleteFunc(others, belongs)
		groups[g.Name] = c
	}
	t.groups, t.troubles = groups, t.troubles.after(others, v.now)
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

// regroups reports whether the fleet is starting again after an outage that the receivers know of.
func (t *tracker) regroups() bool {
	return t.watched < regroupWithin && slices.ContainsFunc(t.stored(), func(row *fsm.Incident) bool { return row.Key == outageKey && row.Ended == 0 })
}

// tellTroubles tells of the other troubles that are new or worse. A receiver that was added meanwhile gets the open ones.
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
		row.Group, row.Subject = cause.Group, cause.Subject
		failed = errors.Join(failed, t.raise(ctx, row, max(l, row.Level), v.ofTrouble(found, l), audience))
	}
	return failed
}

// raise gives an incident a level, and queues the message.
func (t *tracker) raise(ctx context.Context, row fsm.Incident, l level, m receiver.Message, audience []target) error {
	further := cmp.Or(m.Event, receiver.Worse)
	m.Event = receiver.Began
	var ids []string
	for _, to := range audience {
		ids = append(ids, to.id())
		if slices.Contains(row.Told, to.id()) {
			m.Event = further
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
		old := row.Ended != 0 && v.now.Sub(display.Time(row.Ended)) > remembered
		waits := func(m *fsm.Message) bool { return m.Incident == row.ID } // waitingFor needs the incident
		if len(v.targets) == 0 || old && !slices.ContainsFunc(fsm.Messages(v.state), waits) {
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
