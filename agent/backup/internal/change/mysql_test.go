package change

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/binlog"
)

func TestRealLogOfMySQL(t *testing.T) {
	data, err := os.ReadFile("../../binlog/testdata/mysql.bin")
	if err != nil {
		t.Fatal(err)
	}
	r, err := binlog.NewReader(bytes.NewReader(data))
	var got []string
	for err == nil {
		var changes []Change
		if _, changes, err = Next(r); err == nil {
			got = append(got, describe(changes))
		}
		if len(got) == 7 && err == nil && changes[0].Statement != "DELETE FROM shop.t WHERE id = ?" {
			t.Errorf("the compressed transaction has %+v", changes)
		}
	}
	const want = "create database shop/; create shop/t; insert shop/t; insert shop/t; ; insert shop/t; delete shop/t; update shop/t; other; " +
		"insert shop/t; other; insert shop/t; create shop/copy, insert shop/copy; create shop/plain; insert shop/plain; " +
		"insert shop/t, delete shop/copy; update shop/t; insert shop/t; create shop/drawn; drop shop/plain"
	if text := strings.Join(got, "; "); err != io.EOF || text != want {
		t.Errorf("%v:\n%s", err, text)
	}
}
