package disks

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	readEvery = time.Second
	// A small volume can go from short to full within a second.
	briskEvery = 100 * time.Millisecond
	briskBelow = 1 << 30 // bytes free
	hungAfter  = 10 * time.Second
)

// reading is what the kernel says of a directory's volume.
type reading struct {
	durable.Usage
	device uint64
	at     time.Time
	err    error
}

func read(dir string) reading {
	info, err := os.Stat(dir)
	if err != nil {
		return reading{err: err}
	}
	usage, err := durable.UsageOf(dir)
	return reading{Usage: usage, device: deviceOf(info), at: time.Now(), err: err}
}

type directory struct {
	call[reading]
	last, good reading
}

// volume is what a Meter remembers of a device.
type volume struct {
	call[count]
	count   count
	counted []place
	gauge   gauge
}

// measured is a volume after one round.
type measured struct {
	api.Volume
	device  uint64
	count   count
	watched bool
}

// Meter measures the volumes of a Layout.
type Meter struct {
	unwatched Unwatched
	read      func(dir string) reading
	boot      []byte
	layout    atomic.Pointer[Layout]
	purging   atomic.Bool // binary logs make way when space is short
	latest    atomic.Pointer[[]measured]
	news      chan struct{} // a token after each round

	// Only Run uses these.
	dirs    map[string]*directory
	volumes map[uint64]*volume
}

// NewMeter returns a Meter that has measured nothing.
func NewMeter(l Layout, unwatched Unwatched) *Meter {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without it volumes have no id
	m := &Meter{unwatched: unwatched, read: read, boot: boot, news: make(chan struct{}, 1), volumes: map[uint64]*volume{}}
	m.latest.Store(new([]measured))
	m.SetLayout(l)
	return m
}

// SetLayout takes effect in the next round.
func (m *Meter) SetLayout(l Layout) { m.layout.Store(&l) }

// Report returns the last round's result. It does no I/O.
func (m *Meter) Report() *api.Disks {
	report := &api.Disks{Volumes: []api.Volume{}}
	for _, v := range *m.latest.Load() {
		report.Volumes = append(report.Volumes, v.Volume)
	}
	return report
}

// holding returns the zero value unless that volume is watched and answers.
func (m *Meter) holding(what string) measured {
	for _, v := range *m.latest.Load() {
		if v.watched && v.Unknown == "" && slices.Contains(v.Holds, what) {
			return v
		}
	}
	return measured{}
}

// Run measures until ctx ends.
func (m *Meter) Run(ctx context.Context) {
	for pause := time.Duration(0); wait.Sleep(ctx, pause); {
		m.round(ctx)
		pause = wait.UntilTick(readEvery)
		if v := m.holding(api.VolumeBinlog); v.watched && v.FreeBytes < briskBelow {
			pause = briskEvery
		}
	}
}

func (m *Meter) round(ctx context.Context) {
	l := *m.layout.Load()
	m.readAll(ctx, l)
	list := m.group(l)
	for i, v := range list {
		if v.device != 0 {
			m.judge(ctx, l, &list[i])
		}
	}
	maps.DeleteFunc(m.volumes, func(device uint64, _ *volume) bool {
		return !slices.ContainsFunc(list, func(v measured) bool { return v.device == device })
	})
	m.latest.Store(&list)
	select {
	case m.news <- struct{}{}:
	default:
	}
}

// readAll waits only once for a directory that hangs.
func (m *Meter) readAll(ctx context.Context, l Layout) {
	ctx, cancel := context.WithTimeout(ctx, readEvery)
	defer cancel()
	dirs := map[string]*directory{}
	for _, p := range slices.Concat(l.places, m.unwatched.places()) {
		dirs[p.dir] = m.dirs[p.dir]
		if dirs[p.dir] == nil {
			dirs[p.dir] = &directory{}
		}
	}
	m.dirs = dirs
	var started []*directory
	for path, d := range dirs {
		if d.start(func() reading { return m.read(path) }) {
			started = append(started, d)
		}
	}
	for _, d := range started {
		d.await(ctx, &d.last)
	}
	for _, d := range dirs {
		d.take(&d.last)
		if d.last.err == nil {
			d.good = d.last
		}
	}
}

// group makes one volume of the places that share a device. A place that never answered is a volume of its own.
func (m *Meter) group(l Layout) (list []measured) {
	names := map[string]int{}
	for _, p := range l.places {
		d := m.dirs[p.dir]
		i := slices.IndexFunc(list, func(v measured) bool { return v.Path == p.dir || v.device != 0 && v.device == d.good.device })
		switch {
		case p.holds == "":
		case i < 0:
			v := m.describe(p, d)
			names[p.holds]++
			if n := names[p.holds]; n > 1 {
				v.Name += fmt.Sprint(n)
			}
			list = append(list, v)
		case !slices.Contains(list[i].Holds, p.holds):
			list[i].Holds = append(list[i].Holds, p.holds)
		}
	}
	return list
}

func (m *Meter) describe(p place, d *directory) measured {
	r := d.good
	v := api.Volume{
		Name: p.holds, Path: p.dir, Holds: []string{p.holds},
		UsedBytes: r.UsedBytes, FreeBytes: r.FreeBytes, UsedInodes: r.UsedInodes, FreeInodes: r.FreeInodes,
	}
	if len(m.boot) > 0 && r.device != 0 {
		v.ID = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, m.boot, r.device)))
	}
	switch {
	case d.last.err != nil:
		v.Unknown = d.last.err.Error()
	case time.Since(r.at) > hungAfter:
		v.Unknown = "the volume does not answer"
	}
	excused := slices.ContainsFunc(m.unwatched.places(), func(p place) bool { return m.dirs[p.dir].good.device == r.device })
	return measured{Volume: v, device: r.device, watched: !excused && !slices.Contains(m.unwatched, everyVolume)}
}

// judge adds a volume's contents and verdict, and starts a count if one is due.
func (m *Meter) judge(ctx context.Context, l Layout, v *measured) {
	if m.volumes[v.device] == nil {
		m.volumes[v.device] = &volume{}
	}
	own, now := m.volumes[v.device], time.Now()
	own.take(&own.count)
	places := slices.DeleteFunc(slices.Clone(l.places), func(p place) bool { return m.dirs[p.dir].good.device != v.device })
	if own.count.due(now, v.Volume) || !slices.Equal(places, own.counted) {
		device, used := v.device, v.UsedBytes
		started := own.start(func() count {
			c := countFiles(ctx, l, device, places)
			c.at, c.used = time.Now(), used
			return c
		})
		if started {
			own.counted = places
		}
	}
	if now.Sub(own.count.at) < countLife {
		v.count, v.Contents = own.count, own.count.contents()
	}
	if v.watched {
		own.gauge.judge(now, &v.Volume, v.count, m.purging.Load())
	}
}
