package clone

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// failsOnce stands for mariadb-backup. Its first run writes some text, and gives up.
const failsOnce = `#!/bin/sh
if mkdir "$0.failed" 2>/dev/null; then
	printf '%s'
	echo "[00] FATAL ERROR: Can't open datafile app/t" >&2
	exit 1
fi
printf 'the second copy'
echo "MySQL binlog position: filename '%s', position '%s'" >&2
echo "completed OK!" >&2
`

func TestSchemaChangeRepeatsOnlyAnUnsentCopy(t *testing.T) {
	db := testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--log-bin=binlog"}})
	end, err := db.Row(t.Context(), "SHOW MASTER STATUS")
	must(t, err)
	server, err := mysql.New(mysql.Config{Address: db.Addr(), Socket: db.Socket(), User: "root", Password: secret(""), StatementTimeout: time.Minute})
	must(t, err)
	defer server.Close()
	d := &Donor{
		Server: server, Login: mariabackup.Login{Socket: db.Socket(), User: "root", Password: secret("")},
		Lend: func(ctx context.Context) (context.Context, func(), error) { return ctx, func() {}, nil },
	}
	donate := func(sentFirst string) ([]byte, error) {
		tools := t.TempDir()
		must(t, os.WriteFile(filepath.Join(tools, "mariadb-backup"), fmt.Appendf(nil, failsOnce, sentFirst, end["File"], end["Position"]), 0o700))
		t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
		var stream bytes.Buffer
		l := newSender(t.Context(), tape{data: &stream}).link
		sum, err := d.stream(t.Context(), l, caller{}, false)
		if err != nil {
			return nil, err
		}
		must(t, l.sendJSON(kindEnd, sum))
		return decode(stream.Bytes())
	}
	if got, err := donate(""); err != nil || string(got) != "the second copy" {
		t.Errorf("after an early failure, the recipient has %q: %v", got, err)
	}
	if got, err := donate("the first copy"); !errors.Is(err, child.ErrTableChanged) {
		t.Errorf("after a late failure, the recipient has %q: %v", got, err)
	}
}
