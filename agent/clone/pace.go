package clone

import (
	"context"
	"runtime"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// A copy gives way to a busy server by its rate. A low priority would also slow mariadb-backup while it blocks commits,
// and the agent has no capability to raise a priority again.
const (
	paceLook = 500 * time.Millisecond
	// A server is busy if it uses this share of the host's processors.
	busyShare = 0.25
	// A busy server donates its tables at this share of the rate.
	yieldShare = 0.15
	// The redo log shares the stream with the tables. The backup fails if the server overwrites redo that is not copied yet.
	redoMargin = 3
)

// yielded returns how much of the rate a copy gives up after the server's recent activity.
func yielded(rate int64, before, now mysql.Activity, cores int) int64 {
	seconds := now.At.Sub(before.At).Seconds()
	if before.At.IsZero() || seconds <= 0 || (now.Processor-before.Processor).Seconds() < busyShare*float64(cores)*seconds {
		return 0
	}
	redo := float64(max(0, now.Redo-before.Redo)) / seconds
	return int64(max(0, (1-yieldShare)*float64(rate)-redoMargin*redo))
}

// pace adjusts the sender to the server's activity until ctx ends. Unknown activity means the full rate.
func (d *Donor) pace(ctx context.Context, out *sender) {
	var before mysql.Activity
	for again := true; again; again = wait.Sleep(ctx, paceLook) {
		now, err := d.Server.Activity(ctx)
		if err != nil {
			now = mysql.Activity{}
		}
		out.yielded.Store(yielded(out.rate, before, now, runtime.NumCPU()))
		before = now
	}
}
