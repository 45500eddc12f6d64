package wire

import (
	"context"
	"fmt"
	"time"
)

// pingID is the id of every ping; calls count from 1.
const pingID = 0

// keepalive detects a dead peer. It sends one [Ping] after PingInterval of silence, and ends the connection after
// a further PingTimeout. Any received byte counts, so a busy connection sends no ping, and one ping serves both
// idle ends.
type keepalive struct {
	inv    *Invoker
	timer  *time.Timer
	period time.Duration // between two checks of a silent peer
	due    time.Time     // the next check
	asked  bool          // a ping was sent since the peer was last heard
	when   time.Time     // of that ping
}

func newKeepalive(inv *Invoker) *keepalive {
	period := max(min(inv.cfg.PingInterval, inv.cfg.PingTimeout)/2, time.Millisecond)
	return &keepalive{inv: inv, timer: time.NewTimer(period), period: period, due: time.Now().Add(period)}
}

// tick checks the peer. Checks are whole periods apart, so two idle ends stay out of step. tick skips the checks
// that would come before PingInterval has passed.
func (k *keepalive) tick(now time.Time) error {
	late := now.Sub(k.due) > k.period
	heard := k.inv.Heard()
	left := k.inv.cfg.PingInterval - now.Sub(heard)
	if k.due = k.due.Add(k.period * max(1, (left+k.period-1)/k.period)); k.due.Before(now) {
		k.due = now.Add(k.period)
	}
	k.timer.Reset(k.due.Sub(now))
	switch {
	case now.Sub(heard) < k.inv.cfg.PingInterval:
		k.asked = false
		return nil
	case !k.asked:
		k.asked, k.when = true, now
		if _, err := k.inv.out.put(context.Background(), &Message{Kind: KindRequest, ID: pingID, Name: Ping}, urgent, false); err != nil {
			return err
		}
		return k.inv.out.flush()
	case late:
		// This process was paused; the answer may be waiting in the socket.
		return nil
	case now.Sub(k.when) >= k.inv.cfg.PingTimeout:
		k.inv.cfg.Counters.SilentPeers.Add(1)
		return fmt.Errorf("%w: nothing came for %v", ErrPeerSilent, now.Sub(heard).Round(time.Millisecond))
	}
	return nil
}

// Heard returns when the peer's last byte came, or else when the invoker was made.
func (inv *Invoker) Heard() time.Time { return inv.started.Add(time.Duration(inv.received.Load())) }

// SendPing queues a [Ping] and returns. [Invoker.Heard] shows the answer.
func (inv *Invoker) SendPing() error {
	_, err := inv.out.put(context.Background(), &Message{Kind: KindRequest, ID: pingID, Name: Ping}, urgent, false)
	inv.out.signal()
	return err
}
