package backups

import (
	"context"
	"io"
	"os/exec"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestHoldersOfLogs(t *testing.T) {
	fleet.Variant(t, "TestPurgeGuards")
	testkit.NeedMaria(t)
	holdersOfLogs(newHosts(t, "", 1))
}

func TestMySQLHoldersOfLogs(t *testing.T) {
	onlyLong(t)
	testkit.NeedMySQL(t)
	holdersOfLogs(newHosts(t, testkit.FlavorMySQL, 1))
}

func holdersOfLogs(s *scene) {
	s.startServers(1)
	db := s.dbs[0]
	server, err := mysql.New(mysql.Config{Address: db.Addr(), Socket: db.Socket(), User: s.agentAccount.User, Password: func() (string, error) { return s.agentAccount.Password, nil }})
	s.must(err)
	s.Cleanup(func() { s.must(server.Close()) })
	var peer api.BinlogNeed
	catchUp := func() {
		peer = api.BinlogNeed{Position: s.value(0, db.Pick("SELECT @@gtid_binlog_pos", "SELECT @@gtid_executed"))}
	}
	binlogs, err := backup.New(backup.Config{
		Server: server, Dir: s.TempDir(), Group: func() (string, error) { return group, nil }, Switching: func() bool { return false },
		Needs: func(context.Context) ([]api.BinlogNeed, error) { return []api.BinlogNeed{peer}, nil },
	})
	s.must(err)
	var running sync.WaitGroup
	running.Go(func() { binlogs.Run(s.Context()) })
	s.Cleanup(running.Wait)
	// A server releases a closed file a moment after the rotation.
	stopsAt := func(file, holder string) {
		s.Helper()
		s.await(func() error {
			var hold api.LogHold
			if room := binlogs.MakeRoom(s.Context(), backup.Shortage{Bytes: 1 << 40, RotateAt: 1 << 20}); room.Hold != nil {
				hold = *room.Hold
			}
			return expect(s.oldestLog(0) == file && hold.By == holder, "%s is held by %+v, want %s and %q", s.oldestLog(0), hold, file, holder)
		})
	}
	large := func() string {
		s.note(0)
		s.sql(0, "INSERT INTO app.notes (body) VALUES (REPEAT('x', 2000000))", "UPDATE app.notes SET id = id + 1000")
		return s.currentLog(0)
	}

	large()
	catchUp()
	peer.Unknown = "it is away"
	stopsAt(s.oldestLog(0), api.HeldByServers)
	peer.Unknown = ""
	file := large()
	stopsAt(file, api.HeldByServers)
	catchUp()
	if s.fleet.Flavor() == testkit.FlavorMySQL {
		stopsAt(file, "") // it has the last transaction
	} else {
		reader := exec.CommandContext(s.Context(), "mariadb-binlog", "--no-defaults", "--read-from-remote-server", "--user=root", "--socket="+db.Socket(), file)
		out, err := reader.StdoutPipe()
		s.must(err)
		s.must(reader.Start())
		_, err = io.CopyN(io.Discard, out, 10_000)
		s.must(err)
		stopsAt(file, api.HeldByReader)
		_, err = io.Copy(io.Discard, out)
		s.must(err)
		s.must(reader.Wait())
	}
	stopsAt(s.note(0), "")

	_, err = binlogs.Backup(s.Context(), "monday", &store.Config{Location: s.TempDir()})
	s.must(err)
	file = large()
	s.sql(0, "FLUSH LOCAL BINARY LOGS")
	s.note(0)
	catchUp()
	stopsAt(file, api.HeldByRequests)
}
