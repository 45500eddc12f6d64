package chaos

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// fabric is a scenario's kind of network.
type fabric string

// The fabrics.
const (
	bridged fabric = "bridge" // a kernel bridge; cuts links
	shaped  fabric = "switch" // a userspace switch with all packet faults; tier A only
)

// volume is the kind of storage for the keepers' data.
type volume string

// The volumes.
const (
	ext4 volume = "ext4"
	fuse volume = "fuse"
)

// Scenario is a workload, the faults it runs under and what must hold.
type Scenario struct {
	Name         string // G1
	Family       string // a name that picks this scenario together with its siblings; may be empty
	Title        string
	Invariants   string // the checked invariants: "I1 I3"
	Nodes        int    // in the smoke run
	AlsoNodes    []int  // other sizes for soaks
	Spare        int    // places for keepers that join
	Fabric       fabric
	Volume       volume
	Released     string        // the release whose keepers begin; may be empty
	Clock        bool          // with a wall clock that can be moved
	Args         []string      // of the keepers
	Control      string        // the deliberate bug that the run must find
	Finds        string        // with Control: the prefix of the expected problem
	Quiet        []string      // regular expressions for expected log lines
	Most         float64       // share of unknown outcomes above which the run is void; 0: 0.1
	Limit        time.Duration // of the whole run; 0: 90 s
	Longer       bool          // runs only in soaks or by name
	Timed        bool          // has limits of a few seconds, so no other fleet runs beside it
	TimedOnMySQL bool          // the same, but MariaDB keeps the limits beside another fleet
	Variant      bool          // varies another scenario, so a short run leaves it out
	Data         *dataPlan     // proxies and databases behind the keepers; nil: none

	// Play runs the workload and the faults. An error means that the run could not continue. Violations go to r.Violation.
	Play func(ctx context.Context, r *Run) error
	// Judge adds checks after all keepers have stopped. It may be nil.
	Judge func(ctx context.Context, r *Run)
}

// scenarios is filled by each scenario's file.
var scenarios []*Scenario

func register(s *Scenario) { scenarios = append(scenarios, s) }

// Scenarios returns the scenarios named in only. A family's name means its members, and G18 means the smoke run's controls. An empty list selects the
// smoke run, or everything for a soak.
func Scenarios(only []string, soak bool) ([]*Scenario, error) {
	all := slices.Clone(scenarios)
	slices.SortStableFunc(all, func(a, b *Scenario) int { return strings.Compare(order(a), order(b)) })
	if len(only) == 0 {
		return slices.DeleteFunc(all, func(s *Scenario) bool { return s.Longer && !soak }), nil
	}
	var picked []*Scenario
	for _, name := range only {
		before := len(picked)
		for _, s := range all {
			if s.Name == name || (name != "" && s.Family == name) || (name == "G18" && s.Control != "" && !s.Longer) {
				picked = append(picked, s)
			}
		}
		if len(picked) == before {
			return nil, fmt.Errorf("no scenario %q: there are %s", name, strings.Join(names(all), ", "))
		}
	}
	return picked, nil
}

// Short returns the main scenarios. It leaves out the variants, and those that need keepers with a movable clock or a bug.
func Short(all []*Scenario) []*Scenario {
	return slices.DeleteFunc(slices.Clone(all), func(s *Scenario) bool { return s.Variant || s.Clock || s.Control != "" })
}

// Full replaces each name with its "-full" family, if that exists.
func Full(only []string) []string {
	full := slices.Clone(only)
	for i, name := range full {
		if slices.ContainsFunc(scenarios, func(s *Scenario) bool { return s.Family == name+"-full" }) {
			full[i] = name + "-full"
		}
	}
	return full
}

// order sorts G2 before G10, and controls last.
func order(s *Scenario) string {
	var n int
	_, _ = fmt.Sscanf(s.Name, "G%d", &n)
	return fmt.Sprintf("%v %03d %s", s.Control != "", n, s.Name)
}

func names(all []*Scenario) []string {
	var list []string
	for _, s := range all {
		list = append(list, s.Name)
	}
	return list
}
