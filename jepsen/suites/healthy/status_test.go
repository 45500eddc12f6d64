package healthy

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	// lookEvery is the pause between two calls of status.
	lookEvery = 400 * time.Millisecond
	// releasedRound is how often the agents of a release check their logins. Those agents do not say when they did.
	releasedRound = 5 * time.Second
)

// status is one answer of `zeroctl status`.
type status struct {
	api.ClusterViewAnswer
	Trouble []string `json:"trouble"`
	code    int
	asked   time.Time
}

func (st status) primary() string {
	if len(st.Groups) == 0 {
		return ""
	}
	return st.Groups[0].Primary
}

// complaints are the findings that make status exit with 5.
func (st status) complaints() []api.Finding {
	return slices.DeleteFunc(slices.Clone(st.Findings), func(f api.Finding) bool { return f.Severity == api.SeverityNote })
}

// gist leaves out the texts, which contain times.
func (st status) gist() string {
	words := []string{fmt.Sprint("exit ", st.code)}
	for _, f := range st.complaints() {
		words = append(words, f.Kind+" of "+f.Subject)
	}
	return strings.Join(words, ", ")
}

func (st status) String() string {
	text := fmt.Sprintf("exit %d, primary %s", st.code, st.primary())
	for _, f := range st.Findings {
		text += fmt.Sprintf("\n  %s %s of %s: %s\n    remedy: %s %q", f.Severity, f.Kind, f.Subject, f.Text, f.Remedy, f.Commands)
	}
	if len(st.Findings) == 0 {
		text = strings.Join(append([]string{text}, st.Trouble...), "\n  ")
	}
	return text
}

// covers returns nil if every daemon has looked at the site after a time. A daemon that has not is excused by a complaint of status.
func (st status) covers(t time.Time) error {
	heard := func(ageMS int64) time.Time { return st.asked.Add(-time.Duration(ageMS) * time.Millisecond) }
	if st.code != 0 && st.asked.Sub(t) > releasedRound {
		return nil
	}
	for _, p := range st.Proxies {
		if p.Status == api.StatusUp && (p.AgeMS < 0 || heard(p.AgeMS).Before(t)) {
			return fmt.Errorf("proxy %s has not reported", p.ID)
		}
	}
	for _, a := range st.Agents {
		looked := heard(a.AgeMS).Add(-releasedRound)
		if a.RehearsedMS != nil {
			looked = heard(*a.RehearsedMS)
		}
		if a.AgeMS < 0 || looked.Before(t) {
			return fmt.Errorf("agent %s has not rehearsed", a.ID)
		}
	}
	return nil
}

// look asks status.
func (s *site) look() status {
	s.Helper()
	st := status{asked: time.Now()}
	r, err := s.fleet.Zeroctl(s.Context(), "status", "-o", "json")
	s.must(err)
	st.code = r.Code
	if r.Stdout != "" {
		s.must(json.Unmarshal([]byte(r.Stdout), &st))
	}
	if len(st.Groups) == 0 {
		st.Groups = s.last.Groups
	}
	s.last = st
	return st
}

// until waits for an answer that meets a condition.
func (s *site) until(cond func(status) error) error {
	return s.poll(lookEvery, func() error { return cond(s.look()) })
}

// recovers waits until status exits with 0. An action calls it if status may rightly complain for a moment.
func (s *site) recovers() {
	s.Helper()
	s.must(s.until(func(st status) error {
		return expect(st.code == 0, "the site does not become healthy by itself: %s", st)
	}))
}

// settle waits for two rounds of every daemon's checks, because some checks report only the second failure.
// The findings must not change during the last round. Complaints that keep changing count after a third round.
// A hasty caller gets the first answer that exits with 0.
func (s *site) settle(hasty bool) status {
	s.Helper()
	since, rounds, gist := time.Now(), 0, "nothing"
	s.must(s.until(func(st status) error {
		if hasty && st.code == 0 {
			gist = st.gist()
			return nil
		}
		if err := st.covers(since); err != nil {
			return fmt.Errorf("status does not settle: %w", err)
		}
		if slices.ContainsFunc(st.Findings, func(f api.Finding) bool { return strings.Contains(f.Text, "it has just started") }) {
			return fmt.Errorf("status does not settle: %s", st)
		}
		before := gist
		since, rounds, gist = time.Now(), rounds+1, st.gist()
		return expect(gist == before || rounds > 2 && st.code != 0, "status does not settle in %d rounds: first %s, then %s", rounds, before, gist)
	}))
	s.say("status settles: %s", gist)
	return s.last
}
