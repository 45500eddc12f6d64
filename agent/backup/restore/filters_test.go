package restore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/mysql"
)

func TestARestoreNamesTheFiltersOfTheBinaryLog(t *testing.T) {
	settings := &mysql.DataSettings{LogFilters: map[string]string{"binlog_ignore_db": "side"}}
	got, err := Request{}.settingsOf(full.Manifest{Source: &full.Source{Settings: settings}})
	if err != nil || !strings.Contains(fmt.Sprint(got.warnings), "binlog_ignore_db=side") {
		t.Errorf("%+v, %v", got, err)
	}
}
