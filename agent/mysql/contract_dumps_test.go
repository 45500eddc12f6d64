package mysql_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/wait"
)

// lossyLink leads to a. Once a has sent a megabyte, the link drops the replica's end of that connection and stops reading
// a's end, which is what a sees of a power cut. Later connections pass.
func (g *trio) lossyLink() (_ mysql.Source, lost *atomic.Bool) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	g.ok(err)
	var copying sync.WaitGroup
	g.Cleanup(copying.Wait)
	closeAtEnd := func(c io.Closer) { context.AfterFunc(g.ctx, func() { c.Close() }) }
	closeAtEnd(listener)
	lost = new(atomic.Bool)
	pass := func(replica net.Conn) {
		defer replica.Close()
		source, err := net.DialTimeout("tcp", g.a.Address(), patience)
		if err != nil {
			return
		}
		closeAtEnd(source)
		closeAtEnd(replica)
		_ = source.(*net.TCPConn).SetReadBuffer(256 << 10)     // keeps the kernel from growing it
		copying.Go(func() { _, _ = io.Copy(source, replica) }) // ends with the connection
		if _, err := io.CopyN(replica, source, 1<<20); err == nil && lost.Swap(true) {
			_, _ = io.Copy(replica, source) // ends with the connection
		}
	}
	copying.Go(func() {
		for {
			replica, err := listener.Accept()
			if err != nil {
				return
			}
			copying.Go(func() { pass(replica) })
		}
	})
	return mysql.Source{Host: "127.0.0.1", Port: uint16(listener.Addr().(*net.TCPAddr).Port)}, lost
}

// awaitReaders waits until a shows that many sessions of b, one of c and no other, and they explain all that acknowledge.
func (g *trio) awaitReaders(ofB int) {
	g.Helper()
	testkit.Patience(patience).Await(g, "the readers", func(ctx context.Context) error {
		r, err := g.a.Readers(ctx)
		var ids string
		for _, s := range r.Sessions {
			ids += s.ServerID
		}
		explained := len(r.Sessions) == ofB+1 && r.Acknowledging <= ofB+1
		if err == nil && (!explained || strings.Count(ids, "2") != ofB || !strings.Contains(ids, "3")) {
			err = fmt.Errorf("%+v, want %d of server_id 2", r, ofB)
		}
		return err
	})
}

// keepChecking reads a's state as its agent does, which ends MariaDB's block of all logins when a replica returns.
func (g *trio) keepChecking() {
	a := g.open(g.a.root, func(c *mysql.Config) { c.StatementTimeout = 0 }) // the default, so that a blocked check ends
	testkit.Patience(patience).Await(g, "the first check", func(ctx context.Context) error {
		return errors.Join(failure(a.State(ctx)), failure(a.Attach(ctx, "")))
	})
	var checks sync.WaitGroup
	g.Cleanup(checks.Wait)
	checks.Go(func() {
		for wait.Sleep(g.ctx, brief) {
			_, _ = a.State(g.ctx) // may fail during the block
		}
	})
}

// R28: the dump thread that a replica's power cut leaves is that replica's, and can be ended.
func (g *trio) replacedDump() {
	g.keepChecking()
	link, lost := g.lossyLink()
	g.ok(failure(g.b.Follow(g.ctx, link)))
	g.ok(g.a.root.Exec(g.ctx, "CREATE TABLE app.large (id INT PRIMARY KEY, v LONGBLOB)"))
	g.caughtUp(g.a, g.b, g.c)
	g.awaitReaders(1)
	g.ok(g.a.root.Exec(g.ctx, "INSERT INTO app.large VALUES (1, REPEAT('x', 12000000))"))
	testkit.Patience(patience).Eventually(g, "the lost connection", lost.Load)
	g.awaitReaders(2)

	// c now reads without acknowledging, so the registrations alone seem to explain the count.
	g.ok(g.c.root.Exec(g.ctx, g.c.root.SQL("STOP SLAVE"), g.c.root.SQL("SET GLOBAL rpl_semi_sync_slave_enabled=0"), g.c.root.SQL("START SLAVE")))
	g.until(g.a, "c's last acknowledgement", func(s mysql.State) bool { return s.SemiSync.Clients <= 2 })
	g.awaitReaders(2)

	testkit.Patience(patience).Eventually(g, "a killed thread", func() bool {
		killed, err := mysql.EndReplacedDumps(g.ctx, g.a.Server)
		g.ok(err)
		return killed > 0
	})
	g.awaitReaders(1)
	g.insert(g.a, 1) // only b acknowledges
	g.caughtUp(g.a, g.b, g.c)
}
