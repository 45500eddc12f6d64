package mysql_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// split makes a a main site that writes alone, and b the primary of its standby, with the replica c.
func (g *trio) split() {
	g.ok(g.a.SemiSyncSource(g.ctx, false))
	g.lead(g.b, g.a)
	g.follow(g.c, g.b)
}

func (g *trio) lead(n, source node) {
	g.Helper()
	g.Cleanup(func() { // the pool resets only the default connection
		g.ok(n.SemiSyncSource(context.Background(), false))
		g.ok(mysql.StandbyOf(n.Server).DropChannel(context.Background()))
	})
	g.ok(failure(mysql.StandbyOf(n.Server).Lead(g.ctx, permit{})))
	g.ok(g.startChannel(n, source, certificate))
	s := g.until(n, "a connected channel", func(s mysql.State) bool { return s.Channel.Running() && s.Channel.SourceFile != "" })
	g.holds(s.Following && s.ReadOnly && s.Replication == nil && s.NamedConnections == 0 && s.Channel.TLS, "a standby's primary: %+v", s)
}

func (g *trio) startChannel(n, source node, ca *testkit.Certificate) error {
	return mysql.StandbyOf(n.Server).StartChannel(g.ctx, permit{}, mysql.ChannelLogin{User: "zero_repl", Password: password, CA: string(ca.CertPEM)}, source.Address())
}

func (g *trio) fenceStandby(n node, drain bool) string {
	g.Helper()
	result, err := n.Fence(g.ctx, mysql.FenceOptions{Bound: patience, Drain: drain})
	g.ok(err)
	s := g.state(n)
	g.holds(s.Fenced() && s.Channel.IORunning == "No" && s.Channel.SQLRunning == "No", "after the fence: %+v", s.Channel)
	return result.Binlog.GTIDBinlogPos
}

// siteMove (R49): the sites change places without a transaction of their own.
func (g *trio) siteMove() {
	g.split()
	g.insert(g.a, 1)
	g.caughtUp(g.a, g.b, g.c)
	g.until(g.a, "no acknowledging replica", func(s mysql.State) bool { return s.SemiSync.Clients == 0 })
	findings, err := g.b.Preflight(g.ctx, mysql.PreflightOptions{Role: mysql.RoleMaster, Site: api.SiteRole{Role: api.SiteStandby}})
	g.ok(err)
	for _, f := range findings {
		g.holds(f.OK, "preflight: %+v", f)
	}

	final, err := g.a.Fence(g.ctx, mysql.FenceOptions{Bound: patience})
	g.ok(err)
	g.lead(g.a, g.b)
	g.ok(g.a.SemiSyncSource(g.ctx, false))
	position := g.fenceStandby(g.b, false)
	g.holds(position == final.Binlog.GTIDBinlogPos, "the standby stands at %s, its source at %s", position, final.Binlog.GTIDBinlogPos)
	g.fails("a start after the fence", g.startChannel(g.b, g.a, certificate), mysql.ErrFencedMeanwhile)
	g.promote(g.b)
	s := g.state(g.b)
	g.holds(s.Open() && s.Channel == nil && !s.Following, "the promoted standby: %+v", s)
	g.insert(g.b, 2)
	g.caughtUp(g.b, g.a, g.c)
	g.has(g.a, "1,2")
}

// standbyFailover (R49): an applier that waits for an acknowledgement neither holds up the lease's end nor needs a kill.
func (g *trio) standbyFailover() {
	g.split()
	g.stopReceiving(g.c)
	g.insert(g.a, 1)
	g.insert(g.a, 2)
	g.until(g.b, "a waiting applier", func(s mysql.State) bool { return s.SemiSync.WaitSessions > 0 })
	guard := g.open(g.b.root)
	g.ok(guard.SetReadOnly(g.ctx))
	g.until(g.b, "a stopped receiver", func(s mysql.State) bool { return s.Channel.IORunning == "No" })
	err := failure(g.b.Fence(g.ctx, mysql.FenceOptions{Bound: brief}))
	g.holds(errors.Is(err, mysql.ErrChannelStopping) || errors.Is(err, context.DeadlineExceeded), "a fence beside a waiting applier: %v", err)

	g.lead(g.c, g.a)
	g.ok(g.c.SemiSyncSource(g.ctx, false))
	g.caughtUp(g.a, g.c)
	g.follow(g.b, g.c)
	s := g.state(g.b)
	g.holds(s.Channel == nil && s.Fenced(), "the former primary: %+v", s)
	g.insert(g.a, 3)
	g.caughtUp(g.a, g.b)
	g.has(g.b, "1,2,3")
}

// standbyBacklog: neither another address nor a fence loses what a lost source has sent.
func (g *trio) standbyBacklog() {
	g.split()
	stop := g.b.root.Pick("STOP SLAVE 'zero_source' SQL_THREAD", "STOP REPLICA SQL_THREAD")
	behind := func(id int) {
		g.caughtUp(g.a, g.b)
		g.ok(g.b.root.Exec(g.ctx, stop))
		g.insert(g.a, id)
		logged := g.set(g.state(g.a).GTIDBinlogPos)
		g.until(g.b, "receiving", func(s mysql.State) bool { return g.set(s.Channel.GtidIOPos).Covers(logged) })
	}
	behind(1)
	g.ok(g.startChannel(g.b, g.c, certificate))
	g.holds(g.state(g.b).Channel.Source() == g.a.Address(), "the address has changed beside a backlog")
	behind(2)
	g.fenceStandby(g.b, true)
	g.has(g.b, "1,2")

	g.lead(g.b, g.a)
	behind(3)
	g.fenceStandby(g.b, false)
	g.ok(failure(mysql.StandbyOf(g.b.Server).Lead(g.ctx, permit{})))
	left, err := mysql.StandbyOf(g.b.Server).ApplyBacklog(g.ctx, permit{})
	g.holds(left && err == nil && g.state(g.b).Channel.IORunning == "No", "the backlog after a fence: %t, %v", left, err)
	g.fenceStandby(g.b, true)
	g.has(g.b, "1,2,3")

	g.lead(g.b, g.a)
	behind(4)
	g.fenceStandby(g.b, false)
	g.fenceStandby(g.b, true) // a promotion comes before the agent has turned to the backlog
	g.has(g.b, "1,2,3,4")

	stranger, err := testkit.NewCertificate(testkit.CertificateConfig{})
	g.ok(err)
	g.ok(failure(mysql.StandbyOf(g.b.Server).Lead(g.ctx, permit{})))
	g.ok(g.startChannel(g.b, g.a, stranger))
	g.until(g.b, "the refusal of another CA", func(s mysql.State) bool { return errors.Is(s.Channel.Err(), mysql.ErrTLS) })
	outside := mysql.ChannelLogin{User: "zero_repl", Password: password, CA: string(certificate.CertPEM), VerifyName: true}
	g.ok(mysql.StandbyOf(g.b.Server).StartChannel(g.ctx, permit{}, outside, g.a.Address()))
	g.holds(g.state(g.b).Channel.TLSSettings.Verify, "the name of an outside source is not verified")
	g.insert(g.a, 5)
	g.caughtUp(g.a, g.b, g.c)
	g.has(g.b, "1,2,3,4,5")
}

// failedApplier (R50): a promotion keeps the relay log that it could not apply, and fails if it cannot keep a file.
func (g *trio) failedApplier() {
	g.split()
	g.ok(g.a.root.Exec(g.ctx, "SET sql_log_bin=0", "CREATE DATABASE unlogged", "SET sql_log_bin=1", "CREATE TABLE unlogged.only_received (n INT PRIMARY KEY)",
		"SET sql_log_bin=0", "DROP DATABASE unlogged", "SET sql_log_bin=1"))
	s := g.until(g.b, "a failed applier", func(s mysql.State) bool { return s.Channel.SQLErrno != 0 && s.Channel.SQLRunning == "No" })
	fenceSays := func(texts ...string) {
		result, err := g.b.Fence(g.ctx, mysql.FenceOptions{Bound: patience, Drain: true})
		g.ok(err)
		for _, text := range texts {
			g.holds(strings.Contains(result.Unapplied, text), "%q lacks %q", result.Unapplied, text)
		}
	}
	fenceSays(g.b.Address(), "keeps the unapplied relay log in "+filepath.Join(s.DataDir, "zero-unapplied-"), "delete them")
	unlinkable := filepath.Join(s.DataDir, "relay-zero_source.999999") // not even root can link a directory
	g.ok(os.Mkdir(unlinkable, 0o700))
	_, err := g.b.Fence(g.ctx, mysql.FenceOptions{Bound: patience, Drain: true})
	g.holds(err != nil && strings.Contains(err.Error(), "cannot be kept"), "a relay log that cannot be kept: %v", err)
	g.ok(os.Remove(unlinkable))
	g.promote(g.b)
	files, err := filepath.Glob(filepath.Join(s.DataDir, "zero-unapplied-*"))
	g.ok(err)
	kept := false
	for _, file := range files {
		log, err := os.ReadFile(file)
		g.ok(errors.Join(err, os.Remove(file)))
		kept = kept || bytes.Contains(log, []byte("only_received"))
	}
	g.holds(kept, "the transaction is in none of %q", files)
}
