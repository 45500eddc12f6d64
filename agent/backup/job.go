package backup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// The phases of a job.
const (
	phaseCheck    = "check"
	phaseFlush    = "flush"
	phaseUpload   = "upload"
	phaseVerify   = "verify"
	phaseManifest = "manifest"
	phasePurge    = "purge"
	phaseDone     = "done"
)

const (
	settleTimeout = 30 * time.Second
	settlePoll    = 20 * time.Millisecond
)

// job is one backup or flush.
type job struct {
	*host
	saved      *savedState
	continuous *continuous
	work       func(context.Context, *job) error
	verified   map[string]string // as in the saved state, but read back by this job
	holder     string            // who has ended the purge, as in api.LogHold.By; empty for a server

	done chan struct{}
	err  error // set before done closes

	mu    sync.Mutex
	state Job
}

func (j *job) status() Job {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.state
}

func (j *job) update(change func(*Job)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.state)
}

func (j *job) run(ctx context.Context) {
	defer close(j.done)
	j.metrics.jobs.Inc()
	j.metrics.running.Set(1)
	err := j.work(ctx, j)
	s := j.status()
	s.Running, s.Ended = false, time.Now().UTC()
	if err != nil {
		j.err = fmt.Errorf("%s: %w", s.Phase, err)
		s.Error = j.err.Error()
		j.metrics.failures.WithLabelValues(s.Phase).Inc()
		j.Logger.Warn("binlog job failed", "id", s.ID, "error", j.err)
	} else {
		s.Phase = phaseDone
		j.Logger.Info("binlog job done", "id", s.ID, "files", s.Files, "purged", s.Purged, "kept", s.Kept)
	}
	j.metrics.running.Set(0)
	j.metrics.duration.Set(s.Ended.Sub(s.Started).Seconds())
	j.record(s)
}

func (j *job) enter(phase string) {
	if s := j.status(); s.Phase != phase {
		s.Phase = phase
		j.record(s)
	}
}

// record saves and reports the job's state. A failed write is repeated later, because a purge must work on a full disk.
func (j *job) record(s Job) {
	j.saved.Job = s
	if err := j.saved.write(); err != nil {
		j.Logger.Warn("cannot record the binlog job", "error", err)
	}
	j.update(func(state *Job) { *state = s })
	j.Report(s)
}

// group names the host group, unless the server's binary logs must be left alone.
func (j *job) group() (string, error) {
	group, err := j.Group()
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNotNow, err)
	}
	if j.Switching() {
		return "", fmt.Errorf("%w: a switch is in progress", ErrNotNow)
	}
	return group, nil
}

func (j *job) flush(ctx context.Context) error {
	j.enter(phaseFlush)
	if _, err := j.group(); err != nil {
		return err
	}
	return j.files.Flush(ctx)
}

// settledFiles waits until the closed files hold only committed transactions. It returns their paths, and last the
// current file's path.
func (j *job) settledFiles(ctx context.Context) ([]string, error) {
	for deadline := time.Now().Add(settleTimeout); time.Now().Before(deadline); {
		f, err := j.openCurrent(ctx)
		if err != nil {
			return nil, err
		}
		f.Close()
		if f.settled {
			return j.listThrough(ctx, f)
		}
		if !wait.Sleep(ctx, settlePoll) {
			return nil, ctx.Err()
		}
	}
	return nil, fmt.Errorf("%w: commits are still waiting after %v; check the replicas", ErrNotNow, settleTimeout)
}

// secure uploads what the archive lacks of a closed binary log, and verifies the segments by reading them back. trusted
// says that an earlier job has verified the file; it is then read again only if its segments have changed.
func (j *job) secure(ctx context.Context, up *uploader, f *logFile, trusted bool) ([]Segment, error) {
	if j.continuous != nil && up.Store.String() == j.Storage.String() {
		j.continuous.claim(f.id)
		defer j.continuous.claim("")
	}
	j.enter(phaseUpload)
	c, err := up.load(ctx, f)
	if err != nil {
		return nil, err
	}
	width := jobWidth
	if j.continuous != nil { // little is left to upload, and continuous mode needs memory too
		width = 1
	}
	if err := c.extend(ctx, f, width); err != nil {
		return nil, err
	}
	if trusted && c.unmerged == 0 {
		return c.segments, nil
	}
	j.enter(phaseVerify)
	delete(j.saved.Verified, f.id)
	if err := c.verifyAll(ctx, f, jobWidth); err != nil {
		return nil, err
	}
	j.verified[f.id] = up.name()
	j.tidy(ctx, c, f, len(c.spare))
	return c.segments, nil
}
