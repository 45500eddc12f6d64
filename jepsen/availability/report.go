package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
)

// report is one sequence on one flavour.
type report struct {
	Flavor    string    `json:"flavor"`
	Package   string    `json:"package"`
	Seed      uint64    `json:"seed"`
	BinlogMiB int       `json:"binlogMiB"`
	Outcomes  []outcome `json:"troubles"`
	Fleet     cost      `json:"fleetSum"` // without void troubles
	Plain     cost      `json:"plainSum"`
	Error     string    `json:"error,omitempty"` // why the run ended early

	Baseline bool         `json:"baseline,omitempty"` // of a release, which is measured for the next report and not judged
	Beside   []comparison `json:"besideRelease,omitempty"`
}

func (r *report) add(o outcome) {
	r.Outcomes = append(r.Outcomes, o)
	if o.Verdict != void {
		r.Fleet.add(o.Fleet)
		r.Plain.add(o.Plain)
	}
}

// verdicts are those that decide the exit code.
func (r *report) verdicts() (list []verdict) {
	for _, o := range r.Outcomes {
		if !o.Repeated && !r.Baseline {
			list = append(list, o.Verdict)
		}
	}
	for _, c := range r.Beside {
		list = append(list, c.Verdict)
	}
	return list
}

func (r *report) title() string {
	return fmt.Sprintf("%s, %s, seed %d, binary logs of %d MiB", r.Flavor, r.Package, r.Seed, r.BinlogMiB)
}

const columns = "%-28s %-5s %11v %6v %7v %5v %6v %9v %5v %4v %10v  %s"

func line(cells ...any) string { return strings.TrimRight(fmt.Sprintf(columns, cells...), " ") + "\n" }

func (c *cost) row(trouble, side string, v verdict) string {
	return line(trouble, side, fmt.Sprintf("%.1f", c.NoWrites), c.Errors, c.Aborted, c.Kills, c.Clones, c.Failovers, c.Calls, c.Lost, fmt.Sprintf("%.0f", c.Recovery), v)
}

// rows are the outcome's part of the table.
func (o outcome) rows() string {
	return o.Fleet.row(o.Trouble, "fleet", o.Verdict) + o.Plain.row("", "plain", "") + indented("", o.Reasons)
}

// story is what a run prints after each trouble.
func (o outcome) story() string {
	return fmt.Sprintf("%s: %s; without writes: fleet %.1f s, plain %.1f s\n", o.Trouble, o.Verdict, o.Fleet.NoWrites, o.Plain.NoWrites) +
		indented("", o.Reasons) + indented("fleet: ", o.Fleet.Notes) + indented("plain: ", o.Plain.Notes)
}

func indented(prefix string, lines []string) (text string) {
	for _, l := range lines {
		text += "    " + prefix + l + "\n"
	}
	return text
}

func (r *report) print(w io.Writer) error {
	text := "\n" + r.title() + "\n" + line("trouble", "side", "s no writes", "errors", "aborted", "kills", "clones", "failovers", "calls", "lost", "s to whole", "verdict")
	count := map[verdict]int{}
	for _, o := range r.Outcomes {
		text += o.rows()
		count[o.Verdict]++
	}
	text += r.Fleet.row("sum, without void ones", "fleet", "") + r.Plain.row("", "plain", "")
	text += fmt.Sprintf("%d ok, %d broken, %d void\n", count[passed], count[broken], count[void])
	for _, c := range r.Beside {
		text += c.String() + "\n"
	}
	if r.Error != "" {
		text += "The run ended early.\n"
	}
	_, err := io.WriteString(w, text)
	return err
}

func save(path string, results any) error {
	text, err := json.MarshalIndent(results, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}
