package hosts

import (
	"context"
	"fmt"
	"strings"
)

var zeroUnits = []string{"zerokeeper", "zeroproxy", "zeroagent"}

// mainPIDs expands, in a host's shell, to the processes of zeroUnits.
const mainPIDs = "$(systemctl show --value -p MainPID zerokeeper zeroproxy zeroagent)"

// everywhere runs a script on each host, and joins the outputs.
func (y *year) everywhere(script string) string {
	y.Helper()
	var outputs []string
	for _, host := range y.hosts {
		outputs = append(outputs, y.on(host, script))
	}
	return strings.TrimSpace(strings.Join(outputs, "\n"))
}

// journal returns a daemon's own entries of a priority or a higher one, from all hosts and boots.
func (y *year) journal(daemon, priority string) string {
	y.Helper()
	return y.everywhere("journalctl --quiet --output=cat --identifier=" + daemon + " --priority=" + priority)
}

// journaldStops has the daemons log a switchover without journald, and another after its return.
func (y *year) journaldStops() {
	const units = " systemd-journald{.socket,-dev-log.socket,.service}"
	before := y.everywhere("echo " + mainPIDs)
	y.during("journald stops", cost{}, func() {
		for _, verb := range []string{"stop", "start"} {
			y.everywhere("systemctl " + verb + units)
			y.switchTo(y.other(y.primary()))
			y.green()
		}
	})
	if after := y.everywhere("echo " + mainPIDs); after != before {
		y.Errorf("the daemons' processes were %q, and are %q", before, after)
	}
	for _, daemon := range zeroUnits {
		y.eventually(greenWithin, "the journal's return", func(context.Context) error {
			if said := y.journal(daemon, "warning"); !strings.Contains(said, "lost while journald was stopped") {
				return fmt.Errorf("no %s has reported its lost entries:\n%s", daemon, said)
			}
			return nil
		})
	}
}

// frozenDaemons stops the three daemons of a replica's host with SIGSTOP. The proxy is a reloaded process, as after an upgrade.
func (y *year) frozenDaemons() {
	y.desk = y.primary()
	host := y.other(y.desk)
	y.on(host, "systemctl reload zeroproxy; until systemctl show --value -p WatchdogUSec zeroproxy | grep '^[1-9]'; do sleep 0.5; done") // a reload turns it off briefly
	y.during("the daemons of "+host+" freeze", cost{down: []string{host}}, func() {
		y.on(host, "kill -STOP "+mainPIDs+`
			for unit in zero{keeper,proxy,agent}; do
				until journalctl --quiet --boot --unit=$unit --grep="result 'watchdog'" && systemctl is-active $unit; do sleep 1; done
			done`)
	})
}

// priorities checks that journalctl -p warning shows each daemon's warnings, and not its notes.
func (y *year) priorities() {
	const note = "starting: version="
	for _, daemon := range zeroUnits {
		warnings := 0
		for line := range strings.Lines(y.journal(daemon, "warning")) {
			if strings.HasPrefix(line, note) {
				y.Errorf("%s logs a note as a warning: %s", daemon, line)
			} else if !strings.Contains(line, "journald") {
				warnings++
			}
		}
		if warnings == 0 {
			y.Errorf("journalctl -p warning shows nothing of %s", daemon)
		}
		if !strings.Contains(y.journal(daemon, "info"), "\n"+note) {
			y.Errorf("no entry of %s begins with %q", daemon, note)
		}
	}
}
