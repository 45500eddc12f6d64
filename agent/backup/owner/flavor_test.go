package owner

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
)

func TestOneFlavorInAnArchive(t *testing.T) {
	states := map[mysql.Flavor]string{mysql.MariaDB: "0-1-9", mysql.MySQL: "aaaaaaaa-0000-4000-8000-000000000001:1-9"}
	for first, other := range map[mysql.Flavor]mysql.Flavor{mysql.MariaDB: mysql.MySQL, mysql.MySQL: mysql.MariaDB} {
		synctest.Test(t, func(t *testing.T) {
			a := newArchive(t)
			writeAs := func(flavor mysql.Flavor) error {
				s := (&host{address: "db1", cluster: "c"}).guard(t, a)
				s.guard.flavor = func() mysql.Flavor { return flavor }
				return write(t, s)
			}
			must(t, writeAs(other)) // stores no transaction
			must(t, writeAs(first))
			must(t, history.Mark{Server: "db1", State: states[first], Time: time.Now()}.Put(t.Context(), a))
			must(t, Assign(t.Context(), a, "c"))
			if err := writeAs(other); !errors.Is(err, ErrForeign) || !strings.Contains(err.Error(), "one flavour") {
				t.Errorf("%s wrote to the archive of %s: %v", other, first, err)
			}
			must(t, writeAs(first))
		})
	}
}
