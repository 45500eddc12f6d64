// Command zeromodel runs the full search of package model, which takes minutes on two cores and a few gigabytes. Run it for every release
// and every change of the switch. The package's own tests search only a sample.
//
//	zeromodel [-scope NAME,…] [-mutant NAME,…] [-all] [-budget D] [-settle N]
//	          [-states N] [-trace=false]
//
// By default zeromodel searches every scope, then every mutant in its own scope. -scope and -mutant together run those mutants in those
// scopes. A scope that exceeds the budget is open. Open scopes fail only with -all, so that small machines can run the rest.
//
// A changed state count fails, because it may reveal a lost guard or a smaller bound. An uncaught mutant fails, because its rule is
// unnecessary or its scope too small.
//
// The exit code is 0 on success, 1 on failure and 64 for invalid flags.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/model"
)

const exitUsage = 64

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// plan is what a run is asked to do.
type plan struct {
	scopes  []model.Scope
	mutants []job
	small   []model.Small
	limits  model.Limits
	all     bool // every scope must end
	trace   bool
}

// job is a mutant in a scope.
type job struct {
	mutant model.Mutant
	scope  model.Scope
}

// run is the exit code.
func run(ctx context.Context, args []string, out, errs io.Writer) int {
	p, err := parse(args, errs)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(errs, "zeromodel:", err)
		return exitUsage
	}
	if !p.execute(ctx, out) {
		return 1
	}
	return 0
}

func parse(args []string, errs io.Writer) (*plan, error) {
	p := &plan{limits: model.DefaultLimits()}
	f := flag.NewFlagSet("zeromodel", flag.ContinueOnError)
	f.SetOutput(errs)
	scopes := f.String("scope", "", "names of scopes, with commas between")
	mutants := f.String("mutant", "", "names of mutants, with commas between")
	f.BoolVar(&p.all, "all", false, "a scope that does not end within the budget is a failure")
	f.BoolVar(&p.trace, "trace", true, "print counterexamples")
	f.DurationVar(&p.limits.Budget, "budget", p.limits.Budget, "most time per search")
	f.IntVar(&p.limits.MaxStates, "states", p.limits.MaxStates, "most states per search")
	f.IntVar(&p.limits.Settle, "settle", 4, "check from about one in so many states of a scope that the switch ends (S4); 0: from none")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if f.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	if err := p.limits.Validate(); err != nil {
		return nil, err
	}
	pickedScopes, err := pick("scope", *scopes, model.Scopes(), func(s model.Scope) string { return s.Name })
	if err != nil {
		return nil, err
	}
	pickedMutants, err := pick("mutant", *mutants, model.Mutants(), func(m model.Mutant) string { return m.Name })
	if err != nil {
		return nil, err
	}
	if *mutants == "" {
		p.scopes = pickedScopes
	}
	if *mutants == "" && *scopes == "" {
		p.small = model.SmallModels()
	}
	if *mutants == "" && *scopes != "" {
		return p, nil
	}
	for _, m := range pickedMutants {
		for _, sc := range pickedScopes {
			if *scopes != "" || sc.Name == m.Scope {
				p.mutants = append(p.mutants, job{mutant: m, scope: sc})
			}
		}
	}
	return p, nil
}

// pick finds what is named in a list; an empty list names all.
func pick[T any](what, list string, from []T, name func(T) string) ([]T, error) {
	if list == "" {
		return from, nil
	}
	var picked []T
	for want := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(from, func(x T) bool { return name(x) == want })
		if i < 0 {
			names := make([]string, len(from))
			for i, x := range from {
				names[i] = name(x)
			}
			return nil, fmt.Errorf("no %s %q; there are %s", what, want, strings.Join(names, ", "))
		}
		picked = append(picked, from[i])
	}
	return picked, nil
}

// execute runs the plan and reports success.
func (p *plan) execute(ctx context.Context, out io.Writer) bool {
	start := time.Now()
	states, open, bad := 0, 0, 0
	for _, sc := range p.scopes {
		res, verdict := p.scope(ctx, sc, out)
		states += res.States
		switch verdict {
		case broken:
			bad++
		case unfinished:
			open++
		case holds: // not counted
		}
	}
	for _, j := range p.mutants {
		res, caught := p.mutant(ctx, j, out)
		states += res.States
		if !caught {
			bad++
		}
	}
	for _, m := range p.small {
		bad += searchSmall(m, out)
	}
	fmt.Fprintf(out, "%d scopes, %d of them open; %d mutants; %d wrong; %d states in %.0f s\n",
		len(p.scopes), open, len(p.mutants), bad, states, time.Since(start).Seconds())
	if ctx.Err() != nil {
		fmt.Fprintln(out, "interrupted: what did not run is not decided")
		return false
	}
	return bad == 0 && (open == 0 || !p.all)
}

// searchSmall searches one rule's own model and each of its mutants, and counts the wrong results.
func searchSmall(m model.Small, out io.Writer) (bad int) {
	for _, without := range append([]string{""}, m.Mutants...) {
		states, wrong, way := m.Search(without)
		kind, text := "mutant", fmt.Sprintf("caught in %d steps: %s", len(way), wrong)
		switch {
		case without == "" && wrong == "":
			kind, text = "scope", "holds"
		case without == "":
			kind, text, bad = "scope", fmt.Sprintf("BROKEN %s: %q", wrong, way), bad+1
		case wrong == "":
			text, bad = "NOT CAUGHT", bad+1
		}
		fmt.Fprintf(out, "%-6s %-22s %-20s %9d states  %s\n", kind, cmp.Or(without, "all rules"), m.Rule, states, text)
	}
	return bad
}

// verdict on a scope.
type verdict int

const (
	holds verdict = iota
	broken
	unfinished
)

func (p *plan) scope(ctx context.Context, sc model.Scope, out io.Writer) (model.Result, verdict) {
	m := &model.Model{Scope: sc, Guards: model.AllGuards}
	res, err := m.Search(ctx, p.limits)
	v, text := holds, "holds"
	switch {
	case err != nil:
		v, text = broken, err.Error()
	case res.Broken != "":
		v, text = broken, "BROKEN "+string(res.Broken)
	case !res.Complete:
		v, text = unfinished, "open: nothing is wrong so far, and not all was visited; raise -budget or -states"
	case res.States != sc.States || res.Depth != sc.Depth:
		v, text = broken, fmt.Sprintf("CHANGED: on record are %d states, depth %d: the protocol in jepsen/model is another now", sc.States, sc.Depth)
	}
	fmt.Fprintf(out, "scope  %-22s %-20s %9d states  depth %-2d  S4 from %8d  %6.1f s  %s\n",
		"all rules", sc.Name, res.States, res.Depth, res.Settled, res.Took.Seconds(), text)
	p.printTrace(out, res)
	return res, v
}

func (p *plan) mutant(ctx context.Context, j job, out io.Writer) (model.Result, bool) {
	m := &model.Model{Scope: j.scope, Guards: j.mutant.Guards()}
	limits := p.limits
	limits.Settle = 0 // only safety violations catch mutants
	res, err := m.Search(ctx, limits)
	text := "NOT CAUGHT"
	switch {
	case err != nil:
		text = err.Error()
	case res.Broken != "":
		text = fmt.Sprintf("caught in %d steps: %s", len(res.Trace), res.Broken)
	case !res.Complete:
		text = "NOT CAUGHT yet: raise -budget or -states"
	}
	fmt.Fprintf(out, "mutant %-22s %-20s %9d states  %-24s %6.1f s  %s\n", j.mutant.Name, j.scope.Name, res.States,
		"without "+strings.Join(j.mutant.Rules, ", "), res.Took.Seconds(), text)
	p.printTrace(out, res)
	return res, res.Broken != ""
}

func (p *plan) printTrace(out io.Writer, res model.Result) {
	if !p.trace {
		return
	}
	for i, step := range res.Trace {
		fmt.Fprintf(out, "    %2d. %s\n", i+1, step)
	}
}
