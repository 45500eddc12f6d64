package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// volume stores many values, and then measures a read, a restart, a rebuild and the keepers' memory.
func (r *run) volume(ctx context.Context, f *fleet.Fleet) error {
	return withSite(ctx, f, func(s *site) error {
		if err := r.fill(ctx, s); err != nil {
			return err
		}
		before, err := peakMemory(f)
		if err != nil {
			return err
		}
		restart, err := s.restart(ctx, f.Keepers()[0], uncache)
		if err != nil {
			return err
		}
		r.atMost("volume_restart_s", restart.Seconds(), 10)
		rebuild, err := s.restart(ctx, f.Keepers()[0], os.Remove)
		if err != nil {
			return err
		}
		r.note("volume_rebuild_s", rebuild.Seconds())
		after, err := peakMemory(f)
		r.atMost("volume_peak_memory_mib", max(before, after), 500)
		return err
	})
}

func (r *run) fill(ctx context.Context, s *site) error {
	began := time.Now()
	err := s.each(func(p *proxy) (err error) {
		for err == nil && p.acknowledged*batchSize*proxyCount < r.values {
			err = errors.Join(ctx.Err(), p.send(p.batch()))
		}
		return err
	})
	if err != nil {
		return err
	}
	r.note("volume_values", float64(s.values()))
	r.note("volume_values_per_s", float64(s.values())/time.Since(began).Seconds())
	status, err := s.caughtUp(ctx)
	if err != nil {
		return err
	}
	r.note("volume_file_mib", float64(status.Keepers[0].Bytes)/(1<<20))
	began = time.Now()
	err = s.read(ctx, s.proxies[0])
	r.note("volume_read_ms", ms(time.Since(began)))
	return err
}

// restart kills a keeper and treats its history file. It returns the time from the start until the keeper has caught up.
func (s *site) restart(ctx context.Context, k *fleet.Keeper, treat func(path string) error) (time.Duration, error) {
	if err := errors.Join(k.Kill(), treat(filepath.Join(k.Dir(), "data", "history.db"))); err != nil {
		return 0, err
	}
	began := time.Now()
	if err := k.Start(ctx); err != nil {
		return 0, err
	}
	_, err := s.caughtUp(ctx)
	return time.Since(began), err
}

// uncache drops a file from the page cache, as a reboot does.
func uncache(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
}

// peakMemory returns the highest resident size that any running keeper has had, in MiB.
func peakMemory(f *fleet.Fleet) (peak float64, err error) {
	for _, k := range f.Keepers() {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", k.PID()))
		if err != nil {
			return 0, err
		}
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		var kib float64
		if _, err := fmt.Sscan(rest, &kib); err != nil {
			return 0, fmt.Errorf("read the peak memory of %s: %w", k.Name(), err)
		}
		peak = max(peak, kib/1024)
	}
	return peak, nil
}
