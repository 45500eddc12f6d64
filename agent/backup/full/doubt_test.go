package full

import (
	"fmt"
	"path"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

func TestADoubtedBackupExpiresNoSoundOne(t *testing.T) {
	a, ctx := newArchive(t), t.Context()
	for i, server := range []string{"b", "b", "b", "c", "b"} {
		at := fmt.Sprint("0-1-", i+1)
		put(t, a, Manifest{ID: fmt.Sprint(i + 1), Server: server, GTID: at, Provenance: mysql.Provenance{State: at}, Started: day(i + 1), Ended: day(i + 1)}, []byte("data"))
	}
	b := &Backups{cfg: Config{Storage: a.Store}}
	must(t, b.Doubt(ctx, api.BackupDoubts{HostGroup: a.Group, Periods: []api.DoubtPeriod{{Address: "b", FromMS: day(3).UnixMilli(), UntilMS: day(4).UnixMilli()}}}))
	for i, want := range []string{"[2.json 3.doubt-drift 3.json 4.json 5.json]", "[4.json 5.json]"} {
		must(t, expire(ctx, a, day(3+i)))
		objects, err := a.Store.List(ctx, key(a, "full"))
		must(t, err)
		var got []string
		for _, o := range objects {
			got = append(got, path.Base(o.Key))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
