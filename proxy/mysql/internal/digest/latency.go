package digest

import (
	"sync/atomic"
	"time"
)

// Kind sorts statements for the histograms.
type Kind uint8

// The kinds. Other are the statements that begin or end a transaction, or change the session.
const (
	Read Kind = iota
	Write
	Other
	kinds
)

func (k Kind) String() string { return [kinds]string{"read", "write", "other"}[k] }

// bounds are the upper bounds of the histograms' buckets.
var bounds = [...]time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 30 * time.Second, time.Minute,
}

// latencies are the histograms of one host group.
type latencies [kinds]struct {
	micros  atomic.Uint64 // nanoseconds would overflow within weeks on a proxy with 10,000 waiting clients
	buckets [len(bounds) + 1]atomic.Uint64
	failed  atomic.Uint64
}

func (l *latencies) observe(k Kind, took time.Duration) {
	i := 0
	for i < len(bounds) && took > bounds[i] {
		i++
	}
	l[k].buckets[i].Add(1)
	l[k].micros.Add(uint64((took + time.Microsecond/2) / time.Microsecond))
}

func (t *Table) latenciesOf(group string) *latencies {
	l, ok := t.groups.Load(group)
	if !ok {
		l, _ = t.groups.LoadOrStore(group, new(latencies))
	}
	return l.(*latencies)
}

// Histogram is the distribution of the durations of one kind of statements.
type Histogram struct {
	Group   string
	Kind    Kind
	Count   uint64
	Seconds float64
	Buckets map[float64]uint64 // how many took at most that many seconds
}

// Histograms returns a histogram for each kind and each host group that has had a statement.
func (t *Table) Histograms() (all []Histogram) {
	for group, value := range t.groups.Range {
		l := value.(*latencies)
		for k := range kinds {
			h := Histogram{Group: group.(string), Kind: k, Seconds: float64(l[k].micros.Load()) / 1e6, Buckets: make(map[float64]uint64, len(bounds))}
			for i := range l[k].buckets {
				h.Count += l[k].buckets[i].Load()
				if i < len(bounds) {
					h.Buckets[bounds[i].Seconds()] = h.Count
				}
			}
			all = append(all, h)
		}
	}
	return all
}

// Totals returns the calls and errors of each host group that has had a statement. It takes no lock.
func (t *Table) Totals() map[string]Figures {
	all := map[string]Figures{}
	for group, value := range t.groups.Range {
		var sum Figures
		l := value.(*latencies)
		for k := range kinds {
			sum.Errors += l[k].failed.Load()
			for i := range l[k].buckets {
				sum.Calls += l[k].buckets[i].Load()
			}
		}
		all[group.(string)] = sum
	}
	return all
}
