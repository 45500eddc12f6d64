package healthy

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// maxRemedies bounds a run whose remedies lead in a circle.
	maxRemedies = 12
	// notice is how long status may overlook a harmful action. Only time tells a silent peer from a slow one.
	notice = 10 * time.Second
)

// action is an entry that was applied.
type action struct {
	*entry
	effect
	reported bool
}

// reportedBy takes a running rebuild for a needed one, because auto_clone may start it between two looks at status.
func (d *action) reportedBy(f api.Finding) bool {
	begun := f.Kind == "rebuild-running" && slices.Contains(d.kinds, "rebuild-needed")
	return (slices.Contains(d.kinds, f.Kind) || begun) && f.Subject == d.subject
}

// undoneFor reports whether the finding tells an operator to undo the action by hand.
func (d *action) undoneFor(f api.Finding) bool {
	return d.undo != nil && (d.reportedBy(f) || f.Kind == d.sequel) && (len(f.Commands) == 0 || d.advice != "" && strings.Contains(f.Remedy, d.advice))
}

// reported marks the actions that an answer reports. It returns whether all actions have been reported by now.
func reported(st status, actions []*action) bool {
	all := true
	for _, d := range actions {
		d.reported = d.reported || slices.ContainsFunc(st.complaints(), d.reportedBy)
		all = all && d.reported
	}
	return all
}

// run is the property.
func (p plan) run(t *testing.T) {
	var s *site
	t.Logf("%s; the primary's %s dies; features: %s", p.entries(), p.death, p.features)
	defer func() {
		if t.Failed() && s != nil {
			t.Logf("the last status: %s", s.last)
		}
		if t.Failed() {
			t.Logf("repeat %s with: %s", p.name, p.repeat())
		}
	}()
	s = newSite(t, slices.ContainsFunc(p.steps, func(s step) bool { return s.open }), p.features)
	var actions []*action
	rounds := p.rounds()
	for i, steps := range rounds {
		actions = append(actions, s.play(steps, i < len(rounds)-1 && steps[0].uses&outage == 0)...)
	}
	if err := s.failOver(p.death, actions); err != nil {
		t.Fatalf("status exited with 0, but the failover did not work: %v", err)
	}
	s.say("the failover worked")
}

// play applies some steps together, and returns when status exits with 0. A hasty round leaves it to a later one to let status settle.
func (s *site) play(steps []step, hasty bool) []*action {
	actions := s.apply(steps, true)
	if len(actions) > 0 && s.settle(false).code != 0 {
		s.Fatal("status complains about harmless actions")
	}
	if harmful := s.apply(steps, false); len(harmful) > 0 {
		s.mend(harmful, hasty)
		actions = append(actions, harmful...)
	}
	// Among several actions, one remedy may remove another action before status could see it.
	if d := actions[0]; len(actions) == 1 && !d.harmless() && !d.reported {
		s.Errorf("status did not report %s as %q of %s", d.name, d.kinds, d.subject)
	}
	return actions
}

// apply does the harmless steps, or the others.
func (s *site) apply(steps []step, harmless bool) (actions []*action) {
	for _, step := range steps {
		if step.harmless() != harmless {
			continue
		}
		victim := s.server(step.victim)
		if victim == s.primary() { // after a switch
			victim = s.servers[0]
		}
		if victim == s.handedOff { // status promises nothing about that server
			victim = s.other(victim)
		}
		s.say("%s, with %s as the replica", step.name, victim.Name())
		d := &action{entry: step.entry, effect: step.do(s, victim)}
		d.subject = cmp.Or(d.subject, victim.Addr())
		actions = append(actions, d)
	}
	return actions
}

// mend does what status says, one remedy at a time, until status settles at 0.
func (s *site) mend(actions []*action, hasty bool) {
	tried, done := map[string]error{}, time.Now()
	s.must(s.until(func(st status) error {
		return expect(reported(st, actions) || st.asked.Sub(done) > notice, "status is not asked")
	}))
	hasty = hasty && reported(s.last, actions) && s.remedy(s.last, actions, tried)
	for range maxRemedies {
		st := s.settle(hasty)
		if st.code == 0 {
			return
		}
		if s.remedy(st, actions, tried) {
			continue
		}
		// The last remedy may still be at work.
		if s.until(func(now status) error { return expect(now.gist() != st.gist(), "no change") }) != nil {
			s.Fatal("status complains, and has no remedy that helps")
		}
	}
	s.Fatal("the remedies do not lead to a healthy site")
}

// remedy carries out the first remedy that is new, and reports whether there was one. tried has the outcomes of earlier commands.
func (s *site) remedy(st status, actions []*action, tried map[string]error) bool {
	reported(st, actions)
	// One fault may stand in the way of another's remedy, so a refused remedy gets another try after each that worked.
	worked := func() bool {
		for commands, err := range tried {
			if err != nil {
				delete(tried, commands)
			}
		}
		return true
	}
	for _, f := range st.complaints() {
		commands := fmt.Sprintf("%q", f.Commands)
		if _, known := tried[commands]; known || len(f.Commands) == 0 {
			if i := slices.IndexFunc(actions, func(d *action) bool { return d.undoneFor(f) }); i >= 0 {
				s.say("undo %s, for %s: %s", actions[i].name, f.Kind, f.Text)
				actions[i].undo()
				actions[i].undo = nil
				return worked()
			}
			continue
		}
		s.say("type %s, for %s: %s", commands, f.Kind, f.Text)
		if tried[commands] = s.enterAll(f.Commands); tried[commands] == nil {
			return worked()
		}
		s.say("the remedy fails: %v", tried[commands])
		if len(actions) == 1 {
			s.Fail()
		}
	}
	return false
}

func (s *site) enterAll(commands []api.RemedyCommand) error {
	for _, c := range commands {
		i := slices.IndexFunc(s.servers, func(r *server) bool { return strings.HasPrefix(c.Shell, "zeroctl clone start "+r.Addr()) })
		if i >= 0 && flavor == testkit.FlavorMySQL {
			s.servers[i].ExpectEnd() // the clone plugin ends its server
		}
		if err := s.enter(c); err != nil {
			return err
		}
		if i >= 0 {
			s.servers[i].rebuilt = true
		}
	}
	return nil
}

// failOver kills the primary, and judges what follows.
func (s *site) failOver(end death, actions []*action) error {
	if err := s.wrote(2); err != nil {
		return fmt.Errorf("before the primary's death: %w", err)
	}
	old := s.primary()
	for _, d := range actions {
		if d.beforeDeath != nil {
			d.beforeDeath()
		}
	}
	s.say("kill the %s of %s", end, old.Name())
	if end == ofHost {
		s.isolate(old.host)
	}
	s.must(old.Kill())
	for _, d := range actions {
		if d.afterDeath != nil {
			d.afterDeath()
		}
	}
	if err := s.tookOver(old); err != nil {
		return err
	}
	promoted := s.primary()
	s.say("%s has taken over", promoted.Name())
	if err := errors.Join(s.lossless(), s.wrote(writesPerSecond/2)); err != nil {
		return err
	}
	for _, d := range actions {
		if d.afterFailover != nil {
			d.afterFailover(promoted)
		}
	}
	s.load.Stop()
	loss, err := s.load.Examine(s.Context(), promoted.DB(), database)
	if err != nil || len(loss.Lost)+len(loss.Doubled)+len(loss.Partial) > 0 {
		return errors.Join(err, fmt.Errorf("the rows of %s are not the acknowledged ones: %+v", promoted.Name(), loss))
	}
	for _, r := range s.servers {
		if r.Running() && r != promoted && !r.filtered {
			err = errors.Join(err, s.poll(lookEvery/2, func() error { return r.equals(promoted) }))
		}
	}
	return err
}

// tookOver waits for the end of a failover.
func (s *site) tookOver(old *server) error {
	return s.until(func(st status) error {
		return expect(st.primary() != old.Addr() && st.Groups[0].OpenSwitch == "", "no replica has taken over")
	})
}

// lossless checks that the record of the last switch admits no loss.
func (s *site) lossless() error {
	out, err := s.fleet.Ctl(s.Context(), "switch", "show", s.last.Groups[0].LastSwitch, "-o", "json")
	if err != nil {
		return err
	}
	var shown struct{ Switch api.Switch }
	if err := json.Unmarshal([]byte(out), &shown); err != nil {
		return err
	}
	last := shown.Switch
	return expect(last.Kind == "failover" && last.Code == api.OK && last.MayBeLost == "",
		"switch %s is no lossless failover: kind %s, error %q, may be lost %q", last.ID, last.Kind, last.Error, last.MayBeLost)
}

// equals compares the application's tables with the primary's.
func (r *server) equals(primary *server) error {
	got, err1 := r.checksums()
	want, err2 := primary.checksums()
	return errors.Join(err1, err2, expect(got == want, "the tables of %s are %s, and those of %s are %s", r.Name(), got, primary.Name(), want))
}

func (r *server) checksums() (string, error) {
	ctx := r.site.Context()
	tables, err := r.Value(ctx, "SELECT GROUP_CONCAT(table_schema, '.', table_name ORDER BY table_name) FROM information_schema.tables WHERE table_schema = ?", database)
	if err != nil {
		return "", err
	}
	sums, err := r.Rows(ctx, "CHECKSUM TABLE "+tables)
	return fmt.Sprint(sums), err
}
