package chaos

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

// seedStride keeps the seeds of a control's further tries apart from those of a
// series.
const seedStride = 1 << 20

// Series runs each scenario count times with consecutive seeds. The lanes run concurrently, and each verdict goes to out in one write.
func Series(ctx context.Context, out io.Writer, picked []*Scenario, opts Options, count int) []Result {
	var wg sync.WaitGroup
	split := lanes(picked, opts.Alone)
	results := make([][]Result, len(split))
	for i, queue := range split {
		o := opts
		o.Subnet = byte(i)
		wg.Go(func() { results[i] = inTurn(ctx, out, queue, o, count) })
	}
	wg.Wait()
	all := slices.Concat(results...)
	if len(split) > 1 {
		alone(all, func(r Result) Result {
			s := picked[slices.IndexFunc(picked, func(s *Scenario) bool { return s.Name == r.Scenario })]
			o := opts
			o.Seed = r.Seed
			fmt.Fprintf(out, "%-18s said nothing beside another; the same again, alone\n", r.Scenario)
			return one(ctx, out, s, o)
		})
	}
	return all
}

// alone repeats each void run without concurrent runs, and takes the new verdict. Violations stay.
func alone(results []Result, play func(Result) Result) {
	for i, r := range results {
		if r.Status == Void && !strings.Contains(r.Scenario, "-full") { // a whole matrix takes too long, and names its void cases
			results[i] = play(r)
		}
	}
}

// lanesPerKind bounds the concurrent scenarios with databases, and those without. Each lane has a subnet of its own.
// The fleets' budget decides how many of the lanes run at once.
const lanesPerKind = 2

// lanes returns the queue of each lane. The lanes of one kind share a queue, so none is idle while a scenario of its kind waits.
// With alone, there is one lane.
func lanes(picked []*Scenario, alone bool) []<-chan *Scenario {
	if alone {
		return []<-chan *Scenario{queueOf(picked)}
	}
	var split []<-chan *Scenario
	for _, databases := range []bool{false, true} {
		kind := slices.DeleteFunc(slices.Clone(picked), func(s *Scenario) bool { return (s.Data != nil) != databases })
		split = append(split, slices.Repeat([]<-chan *Scenario{queueOf(kind)}, min(lanesPerKind, len(kind)))...)
	}
	return split
}

// queueOf returns a closed channel that holds the scenarios.
func queueOf(scenarios []*Scenario) <-chan *Scenario {
	queue := make(chan *Scenario, len(scenarios))
	for _, s := range scenarios {
		queue <- s
	}
	close(queue)
	return queue
}

func inTurn(ctx context.Context, out io.Writer, queue <-chan *Scenario, opts Options, count int) []Result {
	var results []Result
	for s := range queue {
		for i := range count {
			if ctx.Err() != nil {
				return results
			}
			o := opts
			o.Seed += uint64(i)
			for more := true; more && ctx.Err() == nil; {
				result := one(ctx, out, s, o)
				if o, more = o.continued(result); more { // the next run reports those cases
					result.Cases = result.Cases[:len(result.Cases)-len(result.unplayed)]
				}
				results = append(results, result)
			}
		}
	}
	return results
}

// Soak runs random scenarios, with random sizes and lengths, until the time ends or a run fails.
func Soak(ctx context.Context, out io.Writer, picked []*Scenario, opts Options, length time.Duration) []Result {
	var results []Result
	draw := rand.New(rand.NewPCG(opts.Seed, 0x50a4))
	end := time.Now().Add(length)
	for round := uint64(0); time.Now().Before(end) && ctx.Err() == nil; round++ {
		s := picked[draw.IntN(len(picked))]
		o := opts
		o.Seed += round
		sizes := append([]int{s.Nodes}, s.AlsoNodes...)
		o.Nodes = sizes[draw.IntN(len(sizes))]
		if opts.Duration == 0 && s.Control == "" {
			o.Duration = time.Duration(draw.IntN(3)) * 30 * time.Second
		}
		result := one(ctx, out, s, o)
		results = append(results, result)
		if result.Status != OK && result.Status != Skipped {
			break
		}
	}
	return results
}

// controlTries is the number of schedules that a control gets. A schedule may miss its moment on a busy machine.
const controlTries = 3

func one(ctx context.Context, out io.Writer, s *Scenario, opts Options) Result {
	result := Execute(ctx, s, opts)
	for try := 2; result.Missed && try <= controlTries && ctx.Err() == nil; try++ {
		fmt.Fprintf(out, "%-18s missed with seed %d; try %d of %d\n", result.Scenario, result.Seed, try, controlTries)
		opts.Seed += seedStride
		result = Execute(ctx, s, opts)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%-18s %-9s %5.1f s  %d keepers, seed %d: %s\n", result.Scenario, result.Status, result.Seconds, result.Nodes, result.Seed, result.line())
	for i, p := range result.Problems {
		if i == maxShown {
			fmt.Fprintf(&text, "    … %d more\n", len(result.Problems)-i)
			break
		}
		fmt.Fprintf(&text, "    %.600s\n", p)
	}
	if result.Status != OK && result.Status != Skipped {
		fmt.Fprintf(&text, "    %v\n", result.stall)
	}
	if result.Kept != "" {
		fmt.Fprintf(&text, "    kept in %s\n    the same again: make jepsen ONLY=%s SEED=%d\n", result.Kept, result.Scenario, result.Seed)
	}
	_, _ = io.WriteString(out, text.String()) // an output error has nowhere to go
	return result
}
