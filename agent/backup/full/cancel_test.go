package full

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// blocksCommits stands for a mariadb-backup that stays in its last stage.
const blocksCommits = `#!/bin/sh
mkfifo "$0.in" && exec <>"$0.in"
echo "BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT; DO GET_LOCK('copying', 0);" >&0
exec mariadb --no-defaults -uroot -S '%s'
`

func TestCancelledBackupLeavesNoLock(t *testing.T) {
	db := testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--log-bin=binlog"}})
	a, tools := newArchive(t), t.TempDir()
	must(t, os.WriteFile(filepath.Join(tools, "mariadb-backup"), fmt.Appendf(nil, blocksCommits, db.Socket()), 0o700))
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
	login := mariabackup.Login{Socket: db.Socket(), User: "root", Password: func() (string, error) { return "", nil }}
	server, err := mysql.New(mysql.Config{Address: db.Addr(), Socket: login.Socket, User: login.User, Password: login.Password, StatementTimeout: time.Minute})
	must(t, err)
	defer server.Close()
	var last api.TaskReport
	b, err := New(Config{
		Server: server, Login: login, Storage: a.Store, Dir: t.TempDir(), Report: func(r api.TaskReport) { last = r }, Logger: hclog.NewNullLogger(),
		Group: func() (string, bool, error) { return a.Group, false, nil }, Every: 100 * 365 * 24 * time.Hour,
		Lend: func(ctx context.Context) (context.Context, func(), error) { return ctx, func() {}, nil },
	})
	must(t, err)

	slot := b.cfg.slot(time.Now())
	must(t, b.start("nightly", slot))
	var backup sync.WaitGroup
	backup.Go(func() { b.perform(t.Context(), <-b.orders) })
	testkit.Eventually(t, "the backup blocks commits", func() bool {
		free, err := db.Value(t.Context(), "SELECT IS_FREE_LOCK('copying')")
		return err == nil && free == "0"
	})
	if b.Cancel("another") == nil {
		t.Error("an order about another backup was taken")
	}
	must(t, b.Cancel("nightly"))
	backup.Wait()

	must(t, db.Exec(t.Context(), "SET lock_wait_timeout = 10", "CREATE DATABASE afterwards"))
	objects, err := a.Store.List(t.Context(), "")
	if last.State != api.TaskCancelled || len(objects) != 1 {
		t.Errorf("%+v leaves %+v, %v", last, objects, err)
	}
	due, err := (&scheduler{Backups: b}).isDue(t.Context(), a)
	if due || err != nil || b.wasSkipped(t.Context(), a, slot.Add(b.cfg.Every)) {
		t.Errorf("the schedule must skip only the cancelled backup: due %t, %v", due, err)
	}
}
