package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// partedPrefix marks values written to a member that was recovered alone.
const partedPrefix = "parted."

// part plays a mistaken recovery: the member is cut off, recovered alone and reconnected. The two groups must share no later entry
// (PARTED). Then the member is removed, wiped and rejoins. part returns false, and does nothing, if the others could lose their majority
// permanently.
func (m *member) part(ctx context.Context, l *life, length time.Duration) bool {
	w, gone := m.world, l.node.ID()
	if !w.parting.CompareAndSwap(false, true) {
		return false
	}
	defer w.parting.Store(false)
	if !w.whole() {
		return false
	}
	line := w.net.cut(cut{dead: func(from, to int) bool { return (from == m.place) != (to == m.place) }, reset: true})
	m.stop(l)
	if r, err := m.recoverAlone(ctx); err != nil {
		w.trace("%s cannot be recovered alone: %v", m.name, err) // its disk fails, or it was no member yet
	} else if err := m.liveApart(ctx, r, length, func() { w.net.heal(line) }); err != nil {
		w.trace("%s is alone no longer: %v", m.name, err)
	}
	w.net.heal(line)
	w.changes.Add(1)
	for ctx.Err() == nil && !w.removed(ctx, gone) {
		_ = sleep(ctx, 50*time.Millisecond) // the loop checks ctx
	}
	m.disk.wipe()
	return true
}

// whole reports whether all members are voters, as the leader says.
func (w *world) whole() bool {
	l := w.leader()
	return l != nil && len(l.node.Members()) == len(w.members) && !slices.ContainsFunc(l.node.Members(), func(m api.Member) bool { return !m.Voter })
}

func (m *member) recoverAlone(ctx context.Context) (cluster.Recovery, error) {
	volume := m.disk.mount()
	r, err := cluster.RecoverStorage(ctx, volume, &peers{world: m.world, from: m.place})
	return r, errors.Join(err, volume.Close())
}

// liveApart writes to the recovered node before and after the heal. The node must keep those writes and take none from the old group.
func (m *member) liveApart(ctx context.Context, r cluster.Recovery, length time.Duration, heal func()) error {
	w := m.world
	listener, err := w.net.listen(m.place, m.at)
	if err != nil {
		return err
	}
	own := newRecorder(&w.clock, w.violate)
	cfg := cluster.DefaultConfig()
	cfg.Name, cfg.Advertise, cfg.Version, cfg.Listener, cfg.Timing = m.name, m.at, "sim", listener, timing
	cfg.Storage, cfg.Peers, cfg.Dial = m.disk.mount(), &peers{world: w, from: m.place}, dialer(w.net, m.place)
	cfg.Machine, cfg.Logger = &recordingMachine{machine: fsm.New(), rec: own, who: m.name + ".parted"}, w.logger(m.name+".parted")
	for _, other := range w.members {
		cfg.Join = append(cfg.Join, other.at)
	}
	node, err := cluster.Open(ctx, cfg)
	if err != nil {
		m.disk.crash()
		return errors.Join(err, listener.Close())
	}
	m.parted.Store(node)
	defer func() {
		m.parted.Store(nil)
		w.net.crashed(m.place, m.at)
		m.disk.crash()
		if err := node.Abort(); err != nil {
			w.violate("STOP", "%s, alone: %v", m.name, err)
		}
	}()

	var acknowledged []string
	write := func(until time.Time) {
		for n := 0; time.Now().Before(until) && ctx.Err() == nil; n++ {
			value := fmt.Sprintf("%s%s.%d.%d", partedPrefix, r.ClusterID, len(acknowledged), n)
			within, cancel := context.WithTimeout(ctx, time.Second)
			_, err := node.Propose(within, fsm.Header{}, &fsm.PutSection{ID: "parted", Section: value, Data: []byte(value)})
			cancel()
			if err == nil {
				acknowledged = append(acknowledged, value)
			}
			_ = sleep(ctx, 20*time.Millisecond) // the loop checks ctx
		}
	}
	within, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	if err := node.WaitReady(within); err != nil {
		return err
	}
	write(time.Now().Add(length / 2))
	heal()
	write(time.Now().Add(length/2 + time.Second))
	state, err := node.Linearizable(within)
	if err != nil {
		return err
	}
	for _, value := range acknowledged {
		if state.Section("parted", value) == nil {
			w.violate("PARTED", "%s, recovered alone, does not have %s, which it acknowledged", m.name, value)
		}
		if w.rec.outcome(value) != nil {
			w.violate("PARTED", "the others have %s, which was written to %s alone", value, m.name)
		}
	}
	own.mu.Lock()
	defer own.mu.Unlock()
	for value, at := range own.effects {
		if !strings.HasPrefix(value, partedPrefix) {
			w.violate("PARTED", "%s, recovered alone, applied %s of the others at %v", m.name, value, at)
		}
	}
	w.trace("%s was alone, with %d writes", m.name, len(acknowledged))
	return nil
}

// removed takes a member out of the group, and reports whether it is out.
func (w *world) removed(ctx context.Context, id string) bool {
	l := w.leader()
	if l == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if err := l.node.RemoveMember(ctx, id); err != nil {
		w.trace("%s cannot remove %s yet: %v", l.who, id, err)
	}
	if _, err := l.node.Prove(ctx); err != nil {
		return false
	}
	return !slices.ContainsFunc(l.node.Members(), func(m api.Member) bool { return m.ID == id })
}
