package mariadb

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestStateOfPrimaryAndReplica(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b)

	tcp := func(c *core.Config) { c.Socket = "" }
	var p core.State
	primary := a.server(t, tcp)
	eventually(t, "the state names the binary log's file", func() bool { // State leaves it out if the server is slow
		p = must[core.State](t)(primary.State(t.Context()))
		return p.BinlogFile != ""
	})
	if !p.Reachable || p.ReadOnly || !p.LogBin || !p.LogSlaveUpdates || !p.GTIDStrict || p.Replication != nil ||
		p.Flavor != core.MariaDB || p.Identity != "1" || p.ServerID != 1 || p.ServerUID == "" || p.SyncBinlog != 1 {
		t.Errorf("primary: %+v", p)
	}
	if p.GTIDBinlogPos != "0-1-1" || p.GTIDBinlogState != "0-1-1" || p.BinlogFile == "" || p.BinlogPosition == 0 {
		t.Errorf("primary's position: %+v", p)
	}
	ss := p.SemiSync
	if !ss.SourceEnabled || !ss.SourceActive || ss.WaitPoint != "AFTER_SYNC" || ss.TimeoutMS != core.LeastTimeoutMS || ss.Clients != 2 || !ss.WaitNoReplica {
		t.Errorf("primary's semi-sync: %+v", ss)
	}
	if p.Connections == 0 || p.DataDir == "" {
		t.Errorf("connections %d, data directory %q", p.Connections, p.DataDir)
	}

	var r core.State
	s := b.server(t)
	eventually(t, "the replica is idle", func() bool {
		r = must[core.State](t)(s.State(t.Context()))
		return r.Replication == nil || r.Replication.SecondsBehind == 0
	})
	if !r.ReadOnly || r.Replication == nil || !r.SemiSync.ReplicaEnabled || !r.SemiSync.ReplicaActive {
		t.Fatalf("replica: %+v", r)
	}
	rep := r.Replication
	if rep.Source() != a.address() || !rep.Running() || rep.Err() != nil || rep.UsingGTID != core.UsingSlavePos ||
		rep.GtidIOPos != "0-1-1" || rep.SecondsBehind != 0 || rep.SourceServerID != 1 || rep.SourceUser != replUser {
		t.Errorf("replication: %+v", rep)
	}
	if x := must[core.GTIDState](t)(r.Executed()); x.String() != "0-1-1" {
		t.Errorf("executed %s", x)
	}
}

func TestUnreachable(t *testing.T) {
	dir := t.TempDir()
	n := &node{port: 1, sock: filepath.Join(dir, "none.sock")}
	s := n.server(t)
	st, err := s.State(t.Context())
	if !errors.Is(err, core.ErrUnreachable) || st.Reachable || st.Address != s.Address() {
		t.Errorf("state %+v, error %v", st, err)
	}
	_, promote := s.Promote(t.Context(), free{})
	for name, err := range map[string]error{
		"ping": s.Ping(t.Context()), "set read-only": s.SetReadOnly(t.Context()), "promote": promote,
	} {
		if !errors.Is(err, core.ErrUnreachable) || errors.Is(err, core.ErrUnknown) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if l, err := s.Load(t.Context()); err == nil || l.MemTotal == 0 || l.Cores == 0 {
		t.Errorf("load without a server: %+v, %v", l, err)
	}
}

func TestPasswordIsReadAgain(t *testing.T) {
	t.Parallel()
	a, _, _ := servers(t)
	password := "wrong"
	s := a.server(t, func(c *core.Config) { c.Password = func() (string, error) { return password, nil } })
	err := s.Ping(t.Context())
	if !errors.Is(err, core.ErrUnreachable) || core.ErrNumber(err) != core.NumAccessDenied {
		t.Fatalf("wrong password: %v", err)
	}
	if strings.Contains(err.Error(), password) {
		t.Errorf("the error has the password: %v", err)
	}
	password = agentPassword
	if err := s.Ping(t.Context()); err != nil {
		t.Errorf("right password: %v", err)
	}
}

func TestBinlog(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1),(2)")
	caughtUp(t, a, b)
	m := must[core.Binlog](t)(a.server(t).Binlog(t.Context(), core.RoleMaster))
	if m.File == "" || m.Position == 0 {
		t.Errorf("master %+v", m)
	}
	s := awaitOffset(t, b.server(t), m)
	if m.GTIDBinlogPos != "0-1-1" || s.GTIDSlavePos != "0-1-1" || s.GTIDIOPos != "0-1-1" || s.GTIDBinlogState != "0-1-1" {
		t.Errorf("gtids: master %+v, slave %+v", m, s)
	}
	if _, err := a.server(t).Binlog(t.Context(), core.RoleSlave); !errors.Is(err, core.ErrNotReplica) {
		t.Errorf("slave's position of a primary: %v", err)
	}
	if _, err := a.server(t).Binlog(t.Context(), "both"); err == nil {
		t.Error("a foreign role is accepted")
	}
	a.exec(t, "CHANGE MASTER 'x' TO MASTER_HOST='nowhere'")
	t.Cleanup(func() { a.exec(t, "RESET SLAVE 'x' ALL") })
	if _, err := a.server(t).Promote(t.Context(), free{}); !errors.Is(err, core.ErrMultiSource) {
		t.Errorf("promotion with a named connection: %v", err)
	}
}

func TestLoad(t *testing.T) {
	t.Parallel()
	a, _, _ := servers(t)
	l := must[core.Load](t)(a.server(t).Load(t.Context()))
	if l.Cores < 1 || l.MemTotal == 0 || l.MemAvailable == 0 || l.MemAvailable > l.MemTotal || l.DiskFree == 0 || l.Connections == 0 {
		t.Errorf("%+v", l)
	}
	elsewhere := a.server(t, func(c *core.Config) { c.DataDir = filepath.Join(t.TempDir(), "gone") })
	if _, err := elsewhere.Load(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a data directory that is not there: %v", err)
	}
}

// TestTruncates names the releases at which MariaDB began to take back what a crashed primary had not committed.
func TestTruncates(t *testing.T) {
	for text, want := range map[string]bool{
		"10.6.18-MariaDB": false, "10.6.19-MariaDB": true, "10.10.7-MariaDB": false, "10.11.8-MariaDB": false, "10.11.14-MariaDB-0+deb12u2-log": true,
		"11.0.6-MariaDB": false, "11.3.2-MariaDB": false, "11.4.2-MariaDB": false, "11.4.3-MariaDB": true, "11.8.1-MariaDB": true, "12.0.1-MariaDB": true,
	} {
		if v := must[core.Version](t)(core.ParseVersion(text)); truncates(v) != want {
			t.Errorf("%s: %t, want %t", text, !want, want)
		}
	}
}
