package confedit

import (
	"strings"
	"testing"
)

func TestMoveServer(t *testing.T) {
	const text = `basic: {config_name: c, user: u, password: '${env:P}'}
switch:
  never: DB2:1
host_groups:
  - name: g
    write:
      - db1:1 # the first
      - db2:1
      - db2:10
    read: [db2:1@5, db1:1]
    observers: db2:1
`
	for _, to := range []string{"new:1", "[2001:db8::1]:1"} {
		got, err := MoveServer("db2:1", to)(text)
		if err != nil || strings.Count(got, to) != 4 || !strings.Contains(got, to+"@5") || !strings.Contains(got, "db2:10") || !strings.Contains(got, "# the first") {
			t.Errorf("%v:\n%s", err, got)
		}
	}
}
