package mysql

import (
	"io"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
)

// The server stops reading at the first row, for longer than the deadlines of a write to it and of a read from the client.
func TestLoadDataThatWaits(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	c := newProxy(t, a.addr, func(c *Config) { c.ReadTimeout, c.WriteTimeout = 2*time.Second, 2*time.Second }).conn(t)
	mustExec(t, c, "CREATE TEMPORARY TABLE waited (n INT)")
	const rows = 4000
	file := "5\tx\n" + strings.Repeat("0\t"+strings.Repeat("x", 8000)+"\n", rows-1)
	driver.RegisterReaderHandler("waits", func() io.Reader { return strings.NewReader(file) })
	defer driver.DeregisterReaderHandler("waits")
	res := mustExec(t, c, "LOAD DATA LOCAL INFILE 'Reader::waits' INTO TABLE waited (@seconds, @text) SET n = SLEEP(@seconds)")
	if n, err := res.RowsAffected(); err != nil || n != rows {
		t.Errorf("%d rows loaded, %v", n, err)
	}
}
