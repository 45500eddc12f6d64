package rehearsal

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/activation"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/finding"
)

// serverUnit returns the check that the server's systemd service hands over before a reboot, and starts after it.
// It applies if the agent is a service too.
func serverUnit(pid int) []drill.Check {
	if pid == 0 || len(drill.OwnUnit()) == 0 {
		return nil
	}
	return []drill.Check{{Name: "the server's systemd unit", Input: strconv.Itoa(pid), Try: func(ctx context.Context) ([]api.Finding, error) {
		own, err := drill.UnitOf(os.Getpid())
		if err != nil {
			return nil, err
		}
		unit, err := drill.UnitOf(pid)
		if unit == "" || unit == own {
			return nil, err
		}
		found, err := drill.TryUnit(unit)
		if err != nil {
			return nil, err
		}
		properties, err := activation.Systemctl(ctx, "show", "--property=ExecStop,After", "--", unit)
		if err != nil {
			return found, err
		}
		return append(found, judgeStop(unit, own, properties)...), nil
	}}}
}

// judgeStop reads the output of `systemctl show` for the server's unit. own is the agent's unit.
func judgeStop(unit, own, properties string) []api.Finding {
	var stops, after []string
	for line := range strings.Lines(properties) {
		switch name, value, _ := strings.Cut(line, "="); name {
		case "ExecStop":
			stops = append(stops, value)
		case "After":
			after = strings.Fields(value)
		}
	}
	switch i := slices.IndexFunc(stops, func(command string) bool { return strings.Contains(command, " hand-over ") }); {
	case i < 0:
		return []api.Finding{finding.HandOverMissing.New("%s does not run `zeroagent hand-over`, so a stop of the server counts as a crash", unit)}
	case i > 0:
		return []api.Finding{finding.HandOverMissing.New("%s runs another ExecStop before `zeroagent hand-over`, which may stop the server first", unit).
			Advise("Make `zeroagent hand-over` the unit's first ExecStop with `systemctl edit`. An empty ExecStop= clears the list.")}
	case !slices.Contains(after, own):
		return []api.Finding{finding.HandOverMissing.New("%s lacks After=%s, so a reboot stops the agent before the server has handed over", unit, own).
			Advise("Add that line under [Unit] with `systemctl edit`.")}
	}
	return nil
}
