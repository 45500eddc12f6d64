package hosts

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

// poll is one answer of zeroctl status.
type poll struct {
	Verdict  string
	Findings []api.Finding
}

func (y *year) poll(host string) (p poll, _ error) {
	out, err := y.lab.Run(y.ctx, host, "zeroctl status -o json || [ $? = 5 ]")
	if err != nil {
		return p, err
	}
	err = json.Unmarshal([]byte(out), &p)
	return p, err
}

// polling asks for the status on a host while an event runs.
func (y *year) polling(host string, event func()) (polls []poll) {
	ctx, stop := context.WithCancel(y.ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer stop()
	asking.Go(func() {
		for wait.Sleep(ctx, 250*time.Millisecond) {
			p, err := y.poll(host)
			if err != nil {
				y.Errorf("a poll: %v", err)
			}
			polls = append(polls, p)
		}
	})
	event()
	stop()
	asking.Wait()
	return polls
}

// quietly runs planned work, during which no status on a host may be critical.
func (y *year) quietly(what, host string, event func()) {
	y.Helper()
	verdicts, told := map[string]int{}, map[string]bool{}
	for _, p := range y.polling(host, event) {
		verdicts[p.Verdict]++
		for _, f := range p.Findings {
			if f.Severity != api.SeverityNote && !told[f.Kind+f.Subject] {
				told[f.Kind+f.Subject] = true
				y.Logf("%s: %s %s: %s", what, f.Severity, f.Kind, f.Text)
			}
		}
	}
	y.Logf("%s: polls by verdict: %v", what, verdicts)
	if verdicts["critical"]+verdicts["unknown"] > 0 || verdicts["announced"] == 0 {
		y.Errorf("%s: want announced work, and no critical or unknown status", what)
	}
}

// announcedWork restarts the group's servers. Then it stops both replicas, which is announced too, but stops the writes.
func (y *year) announcedWork() {
	y.quietly("a rolling restart", y.at(), func() {
		y.types("operate/maintenance.md", "Rolling restart")
		y.green()
	})
	first := y.other(y.primary())
	replicas := []string{first, y.other(first)}
	y.on(first, "systemctl stop "+y.serverName())
	y.names("announced-work")
	y.shows("zeroctl status --allow-announced")
	y.on(replicas[1], "systemctl stop "+y.serverName())
	y.eventually(greenWithin, "stopped writes", func(context.Context) error {
		p, err := y.poll(y.at())
		if err == nil && (p.Verdict != "critical" || !slices.ContainsFunc(p.Findings, func(f api.Finding) bool { return f.StopsWrites })) {
			err = fmt.Errorf("status has %+v", p)
		}
		return err
	})
	for _, host := range replicas {
		y.on(host, "systemctl start --no-block "+y.serverName())
	}
	if *long {
		y.green()
		y.oneIncident()
	}
}

// oneIncident cuts the power of the primary's host. Until all is whole again, only one incident may last.
func (y *year) oneIncident() {
	lost := y.primary()
	y.desk = y.other(lost)
	polls := y.polling(y.desk, func() {
		y.during("a lost host", cost{down: []string{lost}, errors: inDoubt, failovers: 1}, func() {
			y.must(y.lab.CutPower(lost))
			y.writing(lost)
			y.names("1 thing needs a look")
			y.must(y.lab.PowerOn(y.ctx, lost))
		})
	})
	seen, causes := map[string]int{}, map[string]int{}
	for _, p := range polls {
		for _, in := range finding.Incidents(p.Findings) {
			if in.Severity != api.SeverityNote {
				seen[in.Key]++
				causes[in.Key+" "+in.Cause.Kind]++
			}
		}
	}
	y.Logf("polls by incident and cause: %v", causes)
	const fleeting = 8 // polls
	for key, n := range seen {
		if key != "host/"+lost && n > fleeting {
			y.Errorf("the loss of %s has the further incident %s", lost, key)
		}
	}
}
