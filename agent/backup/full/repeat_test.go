package full

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// failsOnce stands for mariadb-backup. Its first run gives up when the storage has a part of the stream.
const failsOnce = `#!/bin/sh
if mkdir "$0.failed" 2>/dev/null; then
	until [ -n "$(find '%s' -name 00000001)" ]; do head -c 1000000 /dev/urandom || exit 2; done
	echo "[ERROR] InnoDB: Operating system error number 2 in a file operation." >&2
	echo "[00] FATAL ERROR: Can't open datafile app/t" >&2
	exit 1
fi
printf 'the second copy'
echo "MySQL binlog position: filename '%s', position '%s'" >&2
echo "completed OK!" >&2
`

func TestSchemaChangeRepeatsTheBackup(t *testing.T) {
	db := testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--log-bin=binlog"}})
	end, err := db.Row(t.Context(), "SHOW MASTER STATUS")
	must(t, err)
	a, tools := newArchive(t), t.TempDir()
	must(t, os.WriteFile(filepath.Join(tools, "mariadb-backup"), fmt.Appendf(nil, failsOnce, a.Store, end["File"], end["Position"]), 0o700))
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
	login := mariabackup.Login{Socket: db.Socket(), User: "root", Password: func() (string, error) { return "", nil }}
	server, err := mysql.New(mysql.Config{Address: db.Addr(), Socket: login.Socket, User: login.User, Password: login.Password, StatementTimeout: time.Minute})
	must(t, err)
	defer server.Close()
	b, err := New(Config{
		Server: server, Login: login, Storage: a.Store, Dir: t.TempDir(), Report: func(api.TaskReport) {}, Logger: hclog.NewNullLogger(),
		Group: func() (string, bool, error) { return a.Group, false, nil },
		Lend:  func(ctx context.Context) (context.Context, func(), error) { return ctx, func() {}, nil },
	})
	must(t, err)

	must(t, b.take(t.Context(), order{wanted: t.Context()}, &api.TaskReport{Phase: phaseCopy}))
	m, err := Newest(t.Context(), a)
	must(t, err)
	must(t, m.Read(t.Context(), a, func(r io.Reader) error {
		data, err := io.ReadAll(r)
		if string(data) != "the second copy" {
			t.Errorf("the backup has %.40q", data)
		}
		return err
	}))
	objects, err := a.Store.List(t.Context(), "")
	must(t, err)
	for _, o := range objects {
		if !strings.Contains(o.Key, m.ID) || strings.Contains(o.Key, "/parts/") && o.Key != partKey(a, m.ID, 0) {
			t.Errorf("%s is left of the failed copy", o.Key)
		}
	}
}
