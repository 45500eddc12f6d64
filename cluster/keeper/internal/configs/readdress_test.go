package configs

import (
	"strings"
	"testing"
)

func TestMoveInDocument(t *testing.T) {
	const text = `basic: {config_name: c, user: u, password: '${env:P}'}
switch:
  never: DB2:1, db1:1
host_groups:
  - name: g
    write:
      - db1:1
      - db2:1 # the second
      - db2:10

    read: [db2:1@5, db1:1]
    observers: "db2:1"
`
	for _, to := range []string{"new:1", "[2001:db8::1]:1"} {
		moved, err := move{"db2:1", to}.inDocument([]byte(text))
		if got := string(moved); err != nil || strings.Count(got, to) != 4 || !strings.Contains(got, to+"@5") || !strings.Contains(got, "# the second") {
			t.Errorf("%v:\n%s", err, got)
		}
		if _, err := (move{to, "db2:1"}).inDocument(moved); err != nil {
			t.Errorf("back from %s: %v", to, err)
		}
	}
	if _, err := (move{"db2:1", "db1:1"}).inDocument([]byte(text)); err == nil {
		t.Error("two servers got one address")
	}
}
