package debug

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestErrorLogLosesItsStatements(t *testing.T) {
	for _, text := range []string{
		"got signal 11\nQuery (0x7f3c): INSERT INTO t\nVALUES ('hunter2')\n\nConnection ID (thread ID): 9\n",
		"got signal 11\nQuery (7f3c): INSERT INTO t\nVALUES ('hunter2",
		"A temporary password is generated for root@localhost: hunter2\ngot signal 11\n",
	} {
		got := new(redactor).text(string(logFile("", api.ErrorLog{Text: text})))
		if strings.Contains(got, "hunter2") || !strings.Contains(got, "got signal 11") {
			t.Error(got)
		}
	}
}
