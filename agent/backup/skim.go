package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// shortFold is the most segments that Unfold reads all at once. Tiny folds would each cost a round trip, and end the read-ahead.
const shortFold = 32

// A fold's neighbours date it, so their timestamps must lie near their uploads. Others may be a session's SET timestamp.
const (
	datingLag  = time.Hour
	datingLead = 2 * time.Second
)

// stretch is a sequence of adjacent segments of one file whose manifests are unread.
type stretch struct {
	spans       []span
	left, right *Segment // the neighbours; nil if there is none, or if its manifest is unreadable
}

// Folded reports whether s stands in for segments whose manifests are unread. Such a Segment has no data: see Unfold.
func (s Segment) Folded() bool { return s.fold != nil || s.Summary() }

// Skim is Overview, but of a file that the index lacks it reads only the manifests at the ends and around each change of the
// writing server. A folded Segment stands in for the segments between them. It has their GTIDs, and the times of the segment
// that follows.
func (a Archive) Skim(ctx context.Context) ([]Segment, error) {
	return a.Overview(ctx, Reading{Sparse: true})
}

// stretches divides the manifests where they are not adjacent.
func (l listing) stretches() (open []stretch) {
	for i, s := range l.manifests {
		if i == 0 || s.log != l.manifests[i-1].log || s.from != l.manifests[i-1].to {
			open = append(open, stretch{})
		}
		last := &open[len(open)-1]
		last.spans = append(last.spans, s)
	}
	return open
}

// Unfold reads some of the manifests that s stands in for, and folds the rest again. Its errors are those of Segments.
func (a Archive) Unfold(ctx context.Context, s Segment) ([]Segment, error) {
	if !s.Folded() {
		return []Segment{s}, nil
	}
	if s.Summary() {
		return a.expand(ctx, s)
	}
	cuts := len(s.fold.spans)
	if cuts > shortFold {
		cuts = min(cuts/shortFold, manifestReaders)
	}
	found, damage, err := a.explore(ctx, []stretch{*s.fold}, cuts)
	return found, cmp.Or(err, errors.Join(damage...))
}

// explore finds the segments of the stretches with few reads. It first reads as many manifests in each as cuts says. A
// uniform part between two of them becomes one folded Segment, and every other part is halved until it is uniform or fully
// read.
func (a Archive) explore(ctx context.Context, open []stretch, cuts int) (found []Segment, damage []error, _ error) {
	var vanished []span
	for ; len(open) > 0; cuts = 1 {
		var spans []span
		for _, s := range open {
			for _, i := range s.probes(cuts) {
				spans = append(spans, s.spans[i])
			}
		}
		segments, errs, err := a.manifests(ctx, spans, nil)
		if err != nil {
			return nil, nil, err
		}
		read := map[span]*Segment{}
		for i, s := range spans {
			switch {
			case errs[i] == nil:
				read[s], found = &segments[i], append(found, segments[i])
			case errors.Is(errs[i], store.ErrNotFound):
				vanished = append(vanished, s)
			default:
				damage = append(damage, errs[i])
			}
		}
		var rest []stretch
		for _, s := range open {
			for _, part := range s.split(s.probes(cuts), read) {
				if part.uniform() {
					found = append(found, part.standIn())
				} else {
					rest = append(rest, part)
				}
			}
		}
		open = rest
	}
	merged, err := a.mergedFrom(ctx, vanished)
	if err != nil && !damaged(err) {
		return nil, nil, err
	}
	found = append(found, merged...)
	slices.SortFunc(found, func(a, b Segment) int {
		return cmp.Or(cmp.Compare(a.Log+"/", b.Log+"/"), cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return found, append(damage, err), nil
}

// probes returns the rising indexes of the manifests to read next. The ends come first, unless a neighbour tells about them.
func (s stretch) probes(cuts int) (indexes []int) {
	if s.left == nil {
		indexes = append(indexes, 0)
	}
	if s.right == nil {
		indexes = append(indexes, len(s.spans)-1)
	}
	if len(indexes) == 0 {
		for i := range cuts {
			indexes = append(indexes, (i+1)*len(s.spans)/(cuts+1))
		}
	}
	return slices.Compact(indexes)
}

// split returns the stretches between the probes.
func (s stretch) split(probes []int, read map[span]*Segment) (parts []stretch) {
	from, left := 0, s.left
	for _, i := range probes {
		parts = append(parts, stretch{s.spans[from:i], left, read[s.spans[i]]})
		from, left = i+1, read[s.spans[i]]
	}
	parts = append(parts, stretch{s.spans[from:], left, s.right})
	return slices.DeleteFunc(parts, func(p stretch) bool { return len(p.spans) == 0 })
}

// writers returns who wrote between two states, in a fixed order.
func writers(before, after string) (list []mysql.Origin) {
	from, _ := mysql.ParseGTIDState(before) // validated with the manifest
	to, _ := mysql.ParseGTIDState(after)
	for _, g := range mysql.Errant(to, from) {
		list = append(list, mysql.Origin{Domain: g.Domain, Server: g.Server})
	}
	return list
}

// uniform reports whether the neighbours tell all that the shape of the history depends on. Each domain must have one writer,
// which wrote in both neighbours too. So a writer's first and last transaction in a file are never inside a fold.
func (s stretch) uniform() bool {
	l, r := s.left, s.right
	if l == nil || r == nil || l.Recipients != r.Recipients || !l.timely() || !r.timely() || r.FirstTime.Before(l.FirstTime) {
		return false
	}
	if l.MySQL() || r.MySQL() {
		_, ok := s.run()
		return ok
	}
	all := writers(l.Before, r.After)
	domains := slices.CompactFunc(slices.Clone(all), func(a, b mysql.Origin) bool { return a.Domain == b.Domain })
	return len(domains) == len(all) && len(writers(l.After, r.Before)) > 0 &&
		slices.Equal(all, writers(l.Before, l.After)) && slices.Equal(all, writers(r.Before, r.After))
}

// run describes the transactions of a MySQL stretch. It fails unless the neighbours' only writer owns all their GTIDs.
func (s stretch) run() (Run, bool) {
	left, _ := s.left.Runs() // validated with the manifests
	right, _ := s.right.Runs()
	if len(left) != 1 || len(right) != 1 || left[0].Writer != right[0].Writer {
		return Run{}, false
	}
	between := stateOf(s.right.Before).Minus(stateOf(s.left.After))
	for first := range between.Ranges() {
		uniform := between.Union(left[0].Set).Union(right[0].Set).Without(first.UUID).Empty()
		return Run{Set: between, Writer: left[0].Writer, First: left[0].Last, Last: right[0].First}, uniform
	}
	return Run{}, false
}

func (s Segment) timely() bool {
	return s.Archived.Sub(s.FirstTime) <= datingLag && s.LastTime.Sub(s.Archived) <= datingLead
}

func (s stretch) standIn() Segment {
	l, r := s.left, s.right
	folded := Segment{
		Log: r.Log, Server: r.Server, ServerID: r.ServerID, File: r.File, From: l.To, To: r.From, Before: l.After, After: r.Before,
		FirstTime: r.FirstTime, LastTime: r.LastTime, Archived: r.Archived, Recipients: r.Recipients, fold: &s,
	}
	if r.MySQL() {
		run, _ := s.run()
		folded.Format, folded.ServerUUID, folded.Outline = MySQLFormat, r.ServerUUID, run.String()
		return folded
	}
	writer := writers(l.After, r.Before)[0]
	state, _ := mysql.ParseGTIDState(l.After)
	folded.FirstGTID = mysql.GTID{Domain: writer.Domain, Server: writer.Server, Seq: state[writer] + 1}.String()
	return folded
}

// mergedFrom returns the segments that have replaced the vanished ones since the listing. An expired segment has none.
func (a Archive) mergedFrom(ctx context.Context, vanished []span) (found []Segment, err error) {
	for attempt := 0; len(vanished) > 0 && attempt < listAttempts; attempt++ {
		var larger []span
		listings := map[string]listing{}
		for _, s := range vanished {
			l, listed := listings[s.log]
			if !listed {
				if l, err = a.list(ctx, s.log); err != nil {
					return nil, err
				}
				listings[s.log] = l
			}
			if i := slices.IndexFunc(l.manifests, func(m span) bool { return m.contains(s) }); i >= 0 && !slices.Contains(larger, l.manifests[i]) {
				larger = append(larger, l.manifests[i])
			}
		}
		vanished = nil
		for _, s := range larger {
			switch segment, err := a.manifest(ctx, s); {
			case errors.Is(err, store.ErrNotFound):
				vanished = append(vanished, s)
			case err != nil:
				return found, err
			default:
				found = append(found, segment)
			}
		}
	}
	return found, nil
}
