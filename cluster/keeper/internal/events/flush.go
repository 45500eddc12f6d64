package events

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

const (
	round     = time.Second     // between two checks of the backlog
	flushTime = 5 * time.Second // for one entry, or one report to the leader
	// reportSize is how many events fit into one frame, even if JSON escapes every byte of their texts.
	reportSize = 16
)

// Run moves the backlog into the log until ctx ends. A follower sends its own to the leader.
func (l *Log) Run(ctx context.Context) {
	tick := time.NewTicker(round)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-l.backlog.wake:
		}
		if leader := l.env.Leader().ID; leader != "" && leader != l.env.MemberID() {
			l.noteLeader()
		}
		l.flush(ctx, time.Now())
	}
}

func (l *Log) flush(ctx context.Context, now time.Time) {
	written := l.sectionWrites.Swap(0)
	if !l.started() {
		if l.term() != 0 && l.startsUnasked() {
			if err := l.write(ctx, nil); err != nil && ctx.Err() == nil {
				l.env.Log.Debug("cannot start the event log yet", "error", err)
			}
		}
		return
	}
	if written > 0 {
		l.backlog.put(fsm.Event{Cause: fsm.Cause{Kind: fsm.EventSections, Request: "SectionWrites"}, Time: l.env.Now().UnixNano(), Outcome: fsm.EventOK, Count: written})
	}
	for kind := range paces {
		if switching(l.store.State()) {
			return
		}
		for events := range slices.Chunk(l.backlog.take(kind, now), reportSize) {
			err := l.write(ctx, events)
			if err == nil {
				continue
			}
			// After an unknown outcome the next try may repeat the events, which is better than losing them.
			l.env.Log.Debug("cannot record events yet", "kind", kind, "events", len(events), "error", err)
			for _, e := range events {
				l.backlog.put(e)
			}
		}
	}
}

// switching reports whether a switch holds writes or is about to. Its entries must not queue behind ours.
func switching(state *fsm.State) bool {
	return slices.ContainsFunc(state.Groups(), func(g *fsm.HostGroup) bool {
		s := state.Switch(g.OpenSwitch)
		return s != nil && s.State != fsm.StateRepointing
	})
}

// write proposes events on the leader, and reports them to it elsewhere.
func (l *Log) write(ctx context.Context, events []fsm.Event) error {
	ctx, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	if l.term() != 0 {
		return l.propose(ctx, events...)
	}
	leader := l.env.Leader()
	if leader.Address == "" {
		return api.ErrNoLeader
	}
	var report api.EventReportRequest
	for _, e := range events {
		report.Events = append(report.Events, shown(&e))
	}
	return rpc.Call(ctx, rpc.To(l.env.CallAt, leader.Address), api.EventReport, nil, report, nil)
}
