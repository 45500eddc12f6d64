package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// kindFailover is the kind of an automatic failover.
const kindFailover = "failover"

// report is what the clients saw. Times are in milliseconds.
type report struct {
	ServerVersion    string         `json:"server_version"`
	Switches         []switchReport `json:"switches"`
	KeeperKill       *keeperReport  `json:"keeper_kill,omitempty"`
	RowsAcknowledged int            `json:"rows_acknowledged"`
	RowsLost         int            `json:"rows_lost"`         // on the server that lacks most
	RowsDoubled      int            `json:"rows_doubled"`      // on the server that has most
	RowsPartial      int            `json:"rows_partial"`      // transactions of which a part is there
	FalseOKs         int            `json:"falsely_confirmed"` // writes whose OK named no row of theirs
	FalseRollbacks   int            `json:"falsely_rolled_back"`
	Kills            int            `json:"kills,omitempty"` // with -kills
	OutcomesUnknown  int            `json:"outcomes_unknown"`
	Reasons          map[string]int `json:"errors_by_reason"`
	ClientErrors     int            `json:"client_errors"`
	WritesPerSecond  float64        `json:"writes_per_second"`
	LatencyP50       float64        `json:"latency_p50_ms"` // since a write was due
	LatencyP99       float64        `json:"latency_p99_ms"`

	undisturbed []float64     // the median latency before each event
	every       time.Duration // between two writes of a connection, at the end
}

// errorCounts are client errors by kind.
type errorCounts struct {
	InDoubt int `json:"in_doubt"`
	Aborted int `json:"aborted"`
	Other   int `json:"other"`
	Changed int `json:"answer_changed"` // of the aborted ones
}

// switchReport is one switch.
type switchReport struct {
	Kind     string      `json:"kind"`
	ID       string      `json:"id"`
	Blackout float64     `json:"blackout_ms"`
	Steady   float64     `json:"steady_gap_ms"`
	Took     float64     `json:"took_ms"` // of `zeroctl switch start`
	Errors   errorCounts `json:"errors"`
}

// keeperReport is the kill of the leading keeper.
type keeperReport struct {
	Gap      float64     `json:"gap_ms"` // longest pause of acknowledged writes through the proxies
	Steady   float64     `json:"steady_gap_ms"`
	PutAfter float64     `json:"put_after_ms"` // until a write through the keepers worked again
	Errors   errorCounts `json:"errors"`
}

func (e *errorCounts) add(failures []load.Failure) {
	for _, f := range failures {
		switch {
		case f.Unknown():
			e.InDoubt++
		case f.Kind == load.Other:
			e.Other++
		default:
			e.Aborted++
			if strings.Contains(f.Reason(), stage.AnswerChanged) {
				e.Changed++
			}
		}
	}
}

func (e errorCounts) sum() int { return e.InDoubt + e.Aborted + e.Other }

func (s *switchReport) count(failures []load.Failure) { s.Errors.add(failures) }
func (s *switchReport) total() int                    { return s.Errors.sum() }
func (k *keeperReport) count(failures []load.Failure) { k.Errors.add(failures) }
func (k *keeperReport) total() int                    { return k.Errors.sum() }

// ms is a duration in milliseconds, to the hundredth.
func ms(d time.Duration) float64 {
	return float64(d.Round(10*time.Microsecond)) / float64(time.Millisecond)
}

func port(address string) string {
	if _, p, err := net.SplitHostPort(address); err == nil {
		return p
	}
	return address
}

func (r *report) write(file string) error {
	data, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, append(data, '\n'), 0o644); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return nil
}

// print writes the report as text.
func (r *report) print(w io.Writer) {
	fmt.Fprintf(w, "\nWhat the clients saw, on servers of version %s\n\n", r.ServerVersion)
	r.printPauses(w, "planned", "switchovers")
	r.printPauses(w, kindFailover, "kills")
	if r.Kills == 0 {
		r.printEvents(w)
	}
	r.printTotals(w)
}

// printPauses summarises the switches of one kind, if there are many.
func (r *report) printPauses(w io.Writer, kind, name string) {
	var blackouts []float64
	for _, s := range r.Switches {
		if s.Kind == kind {
			blackouts = append(blackouts, s.Blackout)
		}
	}
	if len(blackouts) > 2 {
		slices.Sort(blackouts)
		at := func(percent int) float64 { return blackouts[min(len(blackouts)*percent/100, len(blackouts)-1)] }
		fmt.Fprintf(w, "  %d %s: pause p50 %.0f ms, p95 %.0f ms, longest %.0f ms\n", len(blackouts), name, at(50), at(95), at(100))
	}
}

func (r *report) printEvents(w io.Writer) {
	fmt.Fprintf(w, "  %-34s %12s %12s %10s\n", "", "longest", "normally", "client")
	fmt.Fprintf(w, "  %-34s %12s %12s %10s\n", "", "pause", "", "errors")
	for _, s := range r.Switches {
		what := "switchover "
		if s.Kind == kindFailover {
			what = "primary killed, "
		}
		fmt.Fprintf(w, "  %-34s %9.0f ms %9.0f ms %10d\n", what+s.ID, s.Blackout, s.Steady, s.total())
	}
	if k := r.KeeperKill; k != nil {
		fmt.Fprintf(w, "  %-34s %9.0f ms %9.0f ms %10d\n", "leading keeper killed", k.Gap, k.Steady, k.total())
		fmt.Fprintf(w, "\n  writing through the keepers worked again %.0f ms after the kill\n", k.PutAfter)
	}
}

// normalLatency is the median latency of undisturbed writes. LatencyP50 includes the writes that waited for a switch, so it says
// little about the machine.
func (r *report) normalLatency() float64 {
	if len(r.undisturbed) == 0 {
		return r.LatencyP50
	}
	return slices.Sorted(slices.Values(r.undisturbed))[len(r.undisturbed)/2]
}

func (r *report) printTotals(w io.Writer) {
	fmt.Fprintf(w, "  %d rows acknowledged, %.0f writes a second, latency p50 %.1f ms, p99 %.1f ms\n", r.RowsAcknowledged, r.WritesPerSecond, r.LatencyP50, r.LatencyP99)
	if r.normalLatency() > ms(r.every) {
		fmt.Fprintf(w, "  The machine was too busy even for this load, so the pauses above say little about zero.\n")
	}
	fmt.Fprintf(w, "  %d acknowledged rows lost, %d written twice, %d transactions in part; %d client errors in all\n", r.RowsLost, r.RowsDoubled, r.RowsPartial, r.ClientErrors)
	fmt.Fprintf(w, "  %d outcomes unknown, %d writes falsely confirmed, %d falsely rolled back\n", r.OutcomesUnknown, r.FalseOKs, r.FalseRollbacks)
	for _, reason := range slices.Sorted(maps.Keys(r.Reasons)) {
		fmt.Fprintf(w, "  %5d x %s\n", r.Reasons[reason], reason)
	}
}

// verdict is nil if the clients noticed nothing. The primary's death may roll back one transaction of each client, if its
// replay got another answer.
func (r *report) verdict() error {
	borne := 0
	for _, s := range r.Switches {
		if s.Kind == kindFailover {
			borne += min(s.Errors.Changed, clients)
		}
	}
	if r.ClientErrors-borne+r.RowsLost+r.RowsDoubled+r.RowsPartial+r.FalseOKs+r.FalseRollbacks == 0 {
		return nil
	}
	return errors.New("clients noticed: see the report")
}
