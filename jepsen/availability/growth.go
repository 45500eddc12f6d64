package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// growthAllowed is how much each figure of a daemon may rise beyond half of its early value.
var growthAllowed = map[string]float64{"process_resident_memory_bytes": 32 << 20, "go_goroutines": 20, "process_open_fds": 20, "files_in_its_directory": 20}

const processStart, isLeader = "process_start_time_seconds", "zero_cluster_is_leader"

// figuresScript prints lines of DAEMON NAME VALUE. A daemon's start and role come first.
var figuresScript = `for daemon in keeper:7101 proxy:7201 agent:7301; do
	[ -d /var/lib/zero/${daemon%:*} ] || continue
	exec 3<>/dev/tcp/127.0.0.1/${daemon#*:}
	printf 'GET /metrics HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n' >&3
	metrics=$(cat <&3)
	{
		grep '^` + processStart + ` ' <<<$metrics
		grep '^` + isLeader + ` ' <<<$metrics || echo ` + isLeader + ` 0
		grep -E '^(` + strings.Join(slices.Collect(maps.Keys(growthAllowed)), "|") + `) ' <<<$metrics
		echo files_in_its_directory $(find /var/lib/zero/${daemon%:*} -type f 2>/dev/null | wc -l)
	} | sed "s/^/${daemon%:*} /"
done`

// series is one figure of one process in one role, because a leading keeper has twice the goroutines.
type series struct {
	host, daemon, figure string
	started, leads       float64
}

// sampleDaemons adds each daemon's figures.
func (l *life) sampleDaemons(ctx context.Context) error {
	for _, host := range l.hosts {
		printed, err := l.lab.Run(ctx, host, figuresScript)
		if err != nil {
			return err
		}
		s := series{host: host}
		for line := range strings.Lines(printed) {
			var number string
			if _, err := fmt.Sscan(line, &s.daemon, &s.figure, &number); err != nil {
				return fmt.Errorf("the figure %q of %s: %w", line, host, err)
			}
			value, err := strconv.ParseFloat(number, 64)
			switch {
			case err != nil:
				return fmt.Errorf("the figure %q of %s: %w", line, host, err)
			case s.figure == processStart:
				s.started = value
			case s.figure == isLeader:
				s.leads = value
			default:
				l.figures[s] = append(l.figures[s], value)
			}
		}
	}
	return nil
}

// keptGrowing reports whether each third of the values lies above the one before, and the last far above the first.
// So a single rise does not count.
func keptGrowing(values []float64, allowed float64) bool {
	third := len(values) / 3
	if third < 2 {
		return false
	}
	first, middle, last := values[:third], values[third:len(values)-third], values[len(values)-third:]
	rises := slices.Min(middle) > slices.Max(first) && slices.Min(last) > slices.Max(middle)
	return rises && slices.Min(last) > 1.5*slices.Max(first)+allowed
}

func (l *life) checkGrowth() {
	for s, values := range l.figures {
		if keptGrowing(values, growthAllowed[s.figure]) {
			l.found(growth, "%s of the %s on %s has kept growing: %.0f", s.figure, s.daemon, s.host, values)
		}
	}
}
