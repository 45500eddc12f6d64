package disks

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// The marks are shares of a volume.
const (
	purgeDepth   = 0.05 // a purge ends this far below the mark at which it began
	shortShare   = 0.80
	highShare    = 0.90
	closeShare   = 0.97
	clearsBelow  = 0.02 // a passed mark clears this far below it
	notableShare = 0.01
)

// How long a volume must stay above a mark.
const (
	shortPatience = 5 * time.Minute // outlasts the reboot of a replica, during which nothing is purged
	briefPatience = 3 * time.Second
	workPatience  = time.Hour // work files may have been left behind
)

// Growth is steady if each third of the last hour had some.
const (
	sampleEvery  = time.Minute
	thirdSamples = 20
	warnAhead    = 12 * time.Hour
	closeAhead   = time.Hour
	longestAhead = 30 * 24 * time.Hour
	relaySwing   = 1 << 30 // a relay log grows to this size before the server deletes it
)

// mark is a threshold with patience and hysteresis.
type mark struct {
	since  time.Time // zero while the share is below it
	passed bool
}

func (m *mark) update(now time.Time, share, limit float64, patience time.Duration) bool {
	if m.passed {
		limit -= clearsBelow
	}
	if share < limit {
		*m = mark{}
		return false
	}
	if m.since.IsZero() {
		m.since = now
	}
	m.passed = m.passed || now.Sub(m.since) >= patience
	return m.passed
}

// sample is a volume's use, without what goes away by itself.
type sample struct {
	at            time.Time
	used, binlogs int64
}

// gauge judges one volume from its readings.
type gauge struct {
	began                    time.Time
	short, high, work, close mark
	samples                  []sample // oldest first
	growth                   api.Severity
}

// judge sets the volume's FullInS and Severity. purging means that its binary logs will make way.
func (g *gauge) judge(now time.Time, v *api.Volume, c count, purging bool) {
	if g.began.IsZero() {
		g.began = now
	}
	whole := max(v.Share(), v.InodeShare())
	lasting := max(float64(c.lasting(*v))/size(*v), v.InodeShare())
	counted := briefPatience + c.pause() // by then new work files are known
	patience := shortPatience
	if g.short.since.Equal(g.began) { // a restart of the daemon must not end a warning for long
		patience = counted
	}
	short := g.short.update(now, lasting, shortShare, patience) && holdsData(*v)
	high := g.high.update(now, lasting, highShare, counted)
	work := g.work.update(now, whole, highShare, workPatience)
	nearlyFull := g.close.update(now, whole, closeShare, briefPatience)

	g.note(now, *v, c)
	left := g.timeLeft(*v, purging)
	g.growth, v.FullInS = byTimeLeft(left, g.growth), int64(left.Seconds())
	switch {
	case nearlyFull || g.growth == api.SeverityCritical:
		v.Severity = api.SeverityCritical
	case short || high || work || g.growth != "":
		v.Severity = api.SeverityWarning
	}
}

// holdsData is false for a volume such as a Kubernetes node's, which is normally up to 85 % full of images.
func holdsData(v api.Volume) bool {
	return slices.ContainsFunc(v.Holds, func(what string) bool {
		return what == api.VolumeData || what == api.VolumeBinlog || what == api.VolumeRelay
	})
}

func size(v api.Volume) float64 { return float64(max(v.UsedBytes+v.FreeBytes, 1)) }

func (g *gauge) note(now time.Time, v api.Volume, c count) {
	if n := len(g.samples); n > 0 && now.Sub(g.samples[n-1].at) < sampleEvery {
		return
	}
	s := sample{at: now, used: v.UsedBytes}
	if !c.at.IsZero() {
		s.used, s.binlogs = c.used-c.WorkFiles-min(c.RelayLogs, relaySwing), c.BinaryLogs
	}
	g.samples = append(g.samples[max(0, len(g.samples)-3*thirdSamples):], s)
}

// timeLeft is 0 without steady growth. The slowest third counts, so that a burst does not. Once there is a warning the whole
// hour counts, so that a pause does not end it.
func (g *gauge) timeLeft(v api.Volume, purging bool) time.Duration {
	if len(g.samples) <= 3*thirdSamples {
		return 0
	}
	rate := func(from, to int) float64 {
		a, b := g.samples[from*thirdSamples], g.samples[to*thirdSamples]
		grown := b.used - a.used
		if purging {
			grown -= b.binlogs - a.binlogs
		}
		return float64(grown) / b.at.Sub(a.at).Seconds()
	}
	perSecond, room := min(rate(0, 1), rate(1, 2), rate(2, 3)), v.FreeBytes
	if g.growth != "" {
		perSecond = rate(0, 3)
	}
	if purging {
		room += v.Contents.BinaryLogs
	}
	if perSecond*longestAhead.Seconds() <= float64(room) {
		return 0
	}
	return time.Duration(max(1, float64(room)/perSecond)) * time.Second
}

// byTimeLeft keeps a severity until the time has doubled.
func byTimeLeft(left time.Duration, was api.Severity) api.Severity {
	switch {
	case left == 0:
		return ""
	case left < closeAhead, left < 2*closeAhead && was == api.SeverityCritical:
		return api.SeverityCritical
	case left < warnAhead, left < 2*warnAhead && was != "":
		return api.SeverityWarning
	}
	return ""
}

// surplus returns the bytes that a purge should free. Work files cost binary logs only on a volume that is nearly full.
func surplus(v api.Volume, c count) int64 {
	above := func(used int64, limit float64) int64 {
		if v.Severity != "" { // the purge must also end the warning
			limit -= clearsBelow
		}
		if float64(used) < limit*size(v) {
			return 0
		}
		return used - int64((limit-purgeDepth)*size(v))
	}
	return max(above(c.lasting(v), shortShare), above(v.UsedBytes, highShare))
}
