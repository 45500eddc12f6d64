package mariadb

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestFindWriters(t *testing.T) {
	now, old := core.Version{Flavor: core.MariaDB, Major: 10, Minor: 11, Patch: 19}, core.Version{Flavor: core.MariaDB, Major: 10, Minor: 6, Patch: 16}
	user := func(name, priv string) core.Record { return core.Record{"User": name, "Host": "%", "Priv": priv} }
	role := func(name, priv string) core.Record { return core.Record{"User": name, "Host": "", "Priv": priv} }
	grant := func(to, host, role string) core.Record { return core.Record{"User": to, "Host": host, "Role": role} }
	const (
		none      = `{"access":0,"version_id":101119}`
		admin     = `{"access":8589934592,"version_id":101119}`
		super     = `{"access":32768,"version_id":101119}`
		oldSuper  = `{"access":32768,"version_id":100616}`
		all       = `{"access":18446744073709551615}`
		emptyRole = `{"access":0,"version_id":101119,"is_role":true}`
		adminRole = `{"access":8589934592,"version_id":101119,"is_role":true}`
	)
	tests := []struct {
		name            string
		version         core.Version
		accounts, roles []core.Record
		writes, others  []string
	}{
		{"itself", now, []core.Record{user("w", admin), user("r", none), user("root", all)}, nil, []string{"w", "root"}, []string{"r", "x"}},
		{"super only", now, []core.Record{user("s", super)}, nil, nil, []string{"s"}},
		{"super only, of an old account", now, []core.Record{user("s", oldSuper)}, nil, []string{"s"}, nil},
		{"super only, on an old server", old, []core.Record{user("s", super)}, nil, []string{"s"}, nil},
		{"locked", now, []core.Record{user("w", `{"access":8589934592,"account_locked":true}`)}, nil, nil, []string{"w"}},
		{"through a role", now, []core.Record{user("w", none), user("r", none), role("adm", adminRole)}, []core.Record{grant("w", "%", "adm")}, []string{"w"}, []string{"r", "adm"}},
		{"through a role of a role", now, []core.Record{user("w", none), role("mid", emptyRole), role("top", emptyRole), role("adm", adminRole)},
			[]core.Record{grant("w", "%", "top"), grant("top", "", "mid"), grant("mid", "", "adm")}, []string{"w"}, nil},
		{"role of another account of the name", now, []core.Record{user("w", none), role("adm", adminRole)}, []core.Record{grant("w", "localhost", "adm")}, nil, []string{"w"}},
		{"everybody", now, []core.Record{user("r", none), role(publicRole, adminRole)}, nil, []string{"r", "anyone"}, nil},
		{"anonymous", now, []core.Record{user("", admin), user("r", none)}, nil, []string{"anyone", ""}, []string{"r"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w, err := findWriters(tt.accounts, tt.roles, tt.version)
			if err != nil {
				t.Fatal(err)
			}
			for _, user := range tt.writes {
				if !w.canWrite(user) {
					t.Errorf("%q cannot write", user)
				}
			}
			for _, user := range tt.others {
				if w.canWrite(user) {
					t.Errorf("%q can write", user)
				}
			}
			if len(tt.writes) > 0 && len(w.except(nil)) == 0 {
				t.Error("nobody is named")
			}
		})
	}
	if _, err := findWriters([]core.Record{user("x", "{")}, nil, now); err == nil {
		t.Error("a broken account is accepted")
	}
}

func TestWritersExcept(t *testing.T) {
	w := &writers{accounts: []account{{"root", "%"}, {"root", "localhost"}, {"rooty", "%"}}}
	if got := w.except([]string{"root"}); !slices.Equal(got, []string{"'rooty'@'%'"}) {
		t.Errorf("%v", got)
	}
}

// TestPackageAccount: the account of Debian's packages counts as the administrator's as long as nobody else can use it.
func TestPackageAccount(t *testing.T) {
	const all = `{"access":18446744073709551615,"plugin":`
	for _, tt := range []struct {
		user, host, priv string
		named            bool
	}{
		{"mysql", "localhost", all + `"mysql_native_password","authentication_string":"invalid","auth_or":[{},{"plugin":"unix_socket"}]}`, false},
		{"mysql", "localhost", all + `"unix_socket","authentication_string":""}`, false},
		{"mysql", "localhost", all + `"mysql_native_password","authentication_string":"*94BDCEBE19083CE2A1F959FD02F964C7AF4CFC29","auth_or":[{},{"plugin":"unix_socket"}]}`, true},
		{"mysql", "localhost", all + `"unix_socket","auth_or":[{},{"plugin":"ed25519","authentication_string":"x"}]}`, true},
		{"mysql", "localhost", all + `"mysql_native_password","authentication_string":""}`, true},
		{"mysql", "localhost", `{"access":18446744073709551615}`, true},
		{"mysql", "%", all + `"unix_socket"}`, true},
		{"app", "localhost", all + `"unix_socket"}`, true},
	} {
		w := must[*writers](t)(findWriters([]core.Record{{"User": tt.user, "Host": tt.host, "Priv": tt.priv}}, nil, core.Version{Flavor: core.MariaDB, Major: 10, Minor: 11, Patch: 14}))
		if named := len(w.except([]string{"root"})) > 0; named != tt.named || !w.canWrite(tt.user) {
			t.Errorf("%s@%s %s: named %t, can write %t", tt.user, tt.host, tt.priv, named, w.canWrite(tt.user))
		}
	}
}

func TestVictims(t *testing.T) {
	w := &writers{names: map[string]bool{"root": true, "zero_repl": true}, known: map[string]bool{}}
	tests := []struct {
		name string
		core.Client
		why string
	}{
		{"reader", core.Client{User: "app", Command: "Query"}, ""},
		{"open transaction", core.Client{User: "app", Command: "Sleep", Modified: 1}, core.WhyOpenTransaction},
		{"locks", core.Client{User: "app", Command: "Sleep", Locked: 1}, core.WhyOpenTransaction},
		{"writer", core.Client{User: "root", Command: "Sleep"}, core.WhyWriter},
		{"own", core.Client{User: agentUser, Command: "Sleep", Modified: 1}, ""},
		{"waits for ack", core.Client{User: "root", Command: "Query", State: "Waiting for semi-sync ACK from slave", Modified: 1}, ""},
		{"dump", core.Client{User: "zero_repl", Command: "Binlog Dump"}, ""},
		{"dump in gtid mode", core.Client{User: "root", Command: "Binlog Dump GTID"}, ""},
		{"replication", core.Client{User: "system user", Command: "Slave_worker", Modified: 1}, ""},
		{"scheduler", core.Client{User: "event_scheduler", Command: "Daemon"}, ""},
		{"logging in", core.Client{User: "unauthenticated user", Command: "Connect"}, ""},
		{"dying", core.Client{User: "root", Command: "Killed", Modified: 1}, ""},
	}
	for _, tt := range tests {
		list := victims([]core.Client{tt.Client}, agentUser, w)
		if tt.why == "" && len(list) != 0 || tt.why != "" && (len(list) != 1 || list[0].Why != tt.why) {
			t.Errorf("%s: %+v", tt.name, list)
		}
	}
}
