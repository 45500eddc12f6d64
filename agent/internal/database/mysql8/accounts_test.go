package mysql8

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestPasswordHash compares the digest with that of `openssl passwd -5`, which takes at most 16 bytes of salt.
func TestPasswordHash(t *testing.T) {
	for password, want := range map[string]string{
		"secret":                "r6nzC5LUC0uVXFw52gWstJ181ms.XFW71j20yui2zG7",
		strings.Repeat("é", 40): "97N/V.aZpYGu7aXiz/u/WpmicsMWHbr69anl9kwVYN/",
	} {
		if got := saltedHash(password, "0123456789abcdef"); got != "$A$005$0123456789abcdef"+want {
			t.Errorf("%q has the hash %s", password, got)
		}
	}
}

func TestInitSQL(t *testing.T) {
	sound := core.InitParams{
		AgentUser: "agent", AgentPassword: "hidden-1", ReplicationUser: "repl", ReplicationPassword: "hidden-" + strings.Repeat("2", 25),
		ProbeUser: "probe", ImportUser: "import", ImportHost: "%", ImportPassword: "hidden-3", BackupUser: "backup", BackupPassword: "hidden-4",
	}
	if sql, err := InitSQL(sound); err != nil || strings.Contains(sql, "hidden") {
		t.Errorf("%v:\n%s", err, sql)
	}
	for want, spoil := range map[string]func(*core.InitParams){
		"at most 32 bytes":     func(p *core.InitParams) { p.ReplicationPassword += "2" },
		"allows 32 characters": func(p *core.InitParams) { p.ProbeUser = strings.Repeat("p", 33) },
		"allows 256 bytes":     func(p *core.InitParams) { p.AgentPassword = strings.Repeat("hidden", 43) },
		"only letters":         func(p *core.InitParams) { p.ImportHost = "'" },
	} {
		p := sound
		spoil(&p)
		if _, err := InitSQL(p); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("want %q: %v", want, err)
		}
	}
}
