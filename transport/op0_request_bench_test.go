package transport

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/wire"
)

// noSections answers at once: what is left is the path of the frames.
type noSections struct{}

func (noSections) Update(context.Context, []byte, []byte, []byte) error { return nil }
func (noSections) Query(context.Context, []byte, []byte) (int64, []byte, bool, error) {
	return 1, benchData, true, nil
}

var benchData = make([]byte, 256)

// BenchmarkPlainOps is an update of 256 bytes by op 0 over loopback, by the
// number of connections and of frames in flight on each. cpu-ns/op is what the
// process burned for it, client included: it says more than the time on a
// machine that does other things.
func BenchmarkPlainOps(b *testing.B) {
	for _, shape := range []struct{ conns, inFlight int }{{1, 1}, {64, 1}, {1000, 1}, {1, 32}, {64, 32}} {
		b.Run(fmt.Sprintf("conns=%d/inflight=%d", shape.conns, shape.inFlight), func(b *testing.B) {
			_, address := startServer(b, ServerConfig{Agent: noSections{}})
			var frames []byte
			for i := range shape.inFlight {
				update := wire.UpdateRequest{ID: []byte("zero-bench"), Section: fmt.Appendf(nil, "%06d", i), Data: benchData}
				frames = append(frames, op0Frame(b, wire.CmdUpdate, update.Append(nil))...)
			}
			answer := wire.AgentResponse{Cmd: []byte(wire.CmdUpdate)}
			size := wire.HeaderSize + len(answer.Append(nil))
			conns := make([]net.Conn, shape.conns)
			for i := range conns {
				conns[i] = dialTo(b, address)
				if err := conns[i].SetDeadline(time.Time{}); err != nil {
					b.Fatal(err)
				}
				exchange(b, conns[i], frames, make([]byte, shape.inFlight*size))
			}
			b.ReportAllocs()
			before := cpuTime(b)
			b.ResetTimer()
			var left atomic.Int64
			left.Store(int64(b.N))
			var wg sync.WaitGroup
			for _, conn := range conns {
				wg.Go(func() {
					answers := make([]byte, shape.inFlight*size)
					for left.Add(-int64(shape.inFlight)) > -int64(shape.inFlight) {
						exchange(b, conn, frames, answers)
					}
				})
			}
			wg.Wait()
			b.StopTimer()
			b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

// exchange sends frames at once and fills answers.
func exchange(b *testing.B, conn net.Conn, frames, answers []byte) {
	if _, err := conn.Write(frames); err != nil {
		b.Error(err)
		return
	}
	if _, err := io.ReadFull(conn, answers); err != nil {
		b.Error(err)
	}
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
