package disks

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	rotateShare = 0.05 // a current log of this size is closed, so that it can go
	tailShare   = 0.02
	slowPurge   = time.Minute
	// After a purge that was held, the next waits this long, or until the volume has grown.
	retryAfter   = 5 * time.Second
	longestRetry = 2 * time.Minute
)

// Shortage is backup.Shortage, which a keeper's program must not import.
type Shortage struct{ Bytes, RotateAt, Tail int64 }

// Purger frees a server's logs when their volume is short of space.
type Purger struct {
	Meter   *Meter
	Allowed func() bool
	// Purge returns the bytes that it freed, and who keeps the others.
	Purge          func(context.Context, Shortage) (int64, *api.LogHold)
	RotateRelayLog func(context.Context)

	hold atomic.Pointer[api.LogHold]

	// Only Run uses these.
	retryAt   time.Time
	retryUsed int64
	counted   time.Time
	freed     int64     // since that count, which still has those logs
	rotated   time.Time // the count that last caused a rotation of the relay log
}

// Report is that of the Meter, with the holder of the binary logs.
func (p *Purger) Report() *api.Disks {
	report := p.Meter.Report()
	report.Hold = p.hold.Load()
	return report
}

// Run looks at each of the Meter's rounds until ctx ends.
func (p *Purger) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.Meter.news:
		}
		allowed := p.Allowed()
		acted := allowed && (p.freeRelayLog(ctx) || p.freeBinaryLogs(ctx))
		if !allowed {
			p.hold.Store(nil)
		}
		// A short hold must not turn the growth of the logs into a warning. A long one has its warning by share.
		stuck := p.hold.Load() != nil && p.Meter.holding(api.VolumeBinlog).Severity != ""
		p.Meter.purging.Store(allowed && !stuck)
		if acted {
			p.skipOldRounds(ctx)
		}
	}
}

// skipOldRounds keeps a reading from before a purge from causing another.
func (p *Purger) skipOldRounds(ctx context.Context) {
	wait.Sleep(ctx, briskEvery)
	select {
	case <-p.Meter.news:
	default:
	}
}

// freeRelayLog closes a large relay log, which the server then deletes once it is applied.
func (p *Purger) freeRelayLog(ctx context.Context) bool {
	v := p.Meter.holding(api.VolumeRelay)
	large := float64(v.count.relayLog) >= rotateShare*size(v.Volume)
	if !large || surplus(v.Volume, v.count) == 0 || v.count.at.Equal(p.rotated) {
		return false
	}
	p.rotated = v.count.at
	p.RotateRelayLog(ctx)
	return true
}

func (p *Purger) freeBinaryLogs(ctx context.Context) bool {
	v, began := p.Meter.holding(api.VolumeBinlog), time.Now()
	if !v.count.at.Equal(p.counted) {
		p.counted, p.freed = v.count.at, 0
	}
	v.count.used -= p.freed
	part := func(share float64) int64 { return int64(share * size(v.Volume)) }
	want := Shortage{Bytes: surplus(v.Volume, v.count), RotateAt: part(rotateShare)}
	if want.Bytes == 0 {
		p.hold.Store(nil)
		p.retryAt = time.Time{}
		return false
	}
	urgent := v.Share() >= highShare
	if began.Before(p.retryAt) && v.UsedBytes < p.retryUsed {
		return false
	}
	if !urgent {
		want.Tail = part(tailShare)
	}
	slow := time.AfterFunc(slowPurge, func() {
		p.hold.Store(&api.LogHold{By: api.HeldByArchive, Bytes: v.Contents.BinaryLogs, Why: "it has not confirmed them within a minute"})
	})
	freed, hold := p.Purge(ctx, want)
	slow.Stop()
	p.freed += freed
	p.hold.Store(hold)
	pause := retryAfter
	if urgent {
		pause = readEvery
	}
	if freed == 0 { // the attempt may have read a whole file back from the archive
		pause = max(pause, min(10*time.Since(began), longestRetry))
	}
	// The pause also follows a success, because some file systems show freed blocks late.
	p.retryAt, p.retryUsed = time.Now().Add(pause), v.UsedBytes+part(notableShare)
	return freed > 0
}
