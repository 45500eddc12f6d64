package mysql_test

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// searchTime exceeds the net timeout of zero's settings.
const searchTime = 2500 * time.Millisecond

// searchingSource stands before a server, and answers each dump only after searchTime.
type searchingSource struct {
	mysql.Source
	lost atomic.Bool // nothing passes, and no connection is closed
}

// writerFunc is an io.Writer.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func (g *trio) searching(n node) *searchingSource {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	g.ok(err)
	s := &searchingSource{Source: mysql.Source{Host: "127.0.0.1", Port: uint16(ln.Addr().(*net.TCPAddr).Port)}}
	var all sync.WaitGroup
	g.Cleanup(func() { ln.Close(); all.Wait() })
	pass := func(from, to net.Conn) {
		defer to.Close()
		defer context.AfterFunc(g.ctx, func() { from.Close() })()
		_, _ = io.Copy(writerFunc(func(p []byte) (int, error) { // either side may hang up
			const dump, dumpGTID = 0x12, 0x1e
			if len(p) > 4 && p[3] == 0 && (p[4] == dump || p[4] == dumpGTID) {
				wait.Sleep(g.ctx, searchTime)
			}
			if s.lost.Load() {
				return len(p), nil
			}
			return to.Write(p)
		}), from)
	}
	all.Go(func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", n.Address())
			if err != nil {
				client.Close()
				continue
			}
			all.Go(func() { pass(client, server) })
			all.Go(func() { pass(server, client) })
		}
	})
	return s
}

// tend watches a replica as its agent does.
func (g *trio) tend(n node) {
	var loop sync.WaitGroup
	g.Cleanup(loop.Wait)
	free := func(ctx context.Context) (context.Context, func(), error) { return ctx, func() {}, nil }
	loop.Go(func() {
		for wait.Sleep(g.ctx, 100*time.Millisecond) {
			_, err := n.State(g.ctx)
			if err == nil {
				err = mysql.TendReceiver(g.ctx, n.Server, free)
			}
			if err != nil && g.ctx.Err() == nil {
				g.Error(err)
			}
		}
	})
}

func (g *trio) slowSearch() {
	variable := "@@global." + g.b.root.Pick("slave_net_timeout", "replica_net_timeout")
	restored := func(mysql.State) bool {
		seconds, err := g.b.root.Value(g.ctx, "SELECT "+variable)
		g.ok(err)
		return seconds == "2"
	}
	g.ok(g.b.root.Exec(g.ctx, "SET "+variable+"=61"))
	g.tend(g.b)
	g.until(g.b, "the timeout that a crashed agent has left is restored", restored)

	source := g.searching(g.a)
	answer := g.waitingCommit(1)
	g.ok(failure(g.b.Follow(g.ctx, source.Source)))
	g.ok(<-answer)
	g.until(g.b, "the timeout is restored", restored)

	source.lost.Store(true) // the connection's own timeout is longer than the test's patience
	g.until(g.b, "the receiver leaves a lost source", func(s mysql.State) bool { return s.Replication.IORunning == "Connecting" })
	g.has(g.b, "1")
}
