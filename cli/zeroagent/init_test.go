package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
)

// initWith runs "zeroagent init" into a pipe.
func initWith(o *options, args ...string) (out, notes string, err error) {
	var sql, said strings.Builder
	cmd := o.initCommand()
	cmd.SetOut(&sql)
	cmd.SetErr(&said)
	cmd.SetArgs(args)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err = cmd.Execute()
	return sql.String(), said.String(), err
}

func initOptions(t *testing.T) *options {
	t.Helper()
	o := new(options)
	o.app()
	t.Setenv("AGENT_PASSWORD", "secret")
	t.Setenv("REPLICATION_PASSWORD", "other secret")
	o.password, o.replPass = "${env:AGENT_PASSWORD}", "${env:REPLICATION_PASSWORD}"
	o.mysql, o.serverConf = "10.0.0.21:3307", "/etc/mysql/zero.cnf"
	return o
}

// TestInitIntoAPipe: the client at its end drops comments, so the settings are shown beside it.
func TestInitIntoAPipe(t *testing.T) {
	o := initOptions(t)
	sql, notes, err := initWith(o, "--print-sql", "--server-id", "7")
	if err != nil || !strings.Contains(sql, "CREATE USER") || strings.Contains(sql, "secret") {
		t.Errorf("%v: %s", err, sql)
	}
	settings, _, err := initWith(o, "--print-settings", "--server-id", "7")
	if err != nil || notes != settings {
		t.Errorf("%v: beside the SQL:\n%s\nalone:\n%s", err, notes, settings)
	}
	for _, want := range []string{"\n[mariadb]\nserver_id = 7 ", "\nreport_host = 10.0.0.21 ", "\nreport_port = 3307\n", "\n!include /etc/mysql/zero.cnf\n"} {
		if !strings.Contains(settings, want) {
			t.Errorf("%q is missing in:\n%s", want, settings)
		}
	}
	for _, line := range strings.Split(settings, "\n") {
		if strings.HasPrefix(line, "log_bin") {
			t.Errorf("a binary log is renamed: %s", line)
		}
	}
}

// TestANewAgentHasWhatSetupWrites, and the agent of an earlier installation keeps what it had.
func TestANewAgentHasWhatSetupWrites(t *testing.T) {
	flags := new(options).app().Flags
	for _, name := range dbserver.AgentSwitches {
		f := flags[slices.IndexFunc(flags, func(f settings.Flag) bool { return f.Name == name })]
		if !*f.Value.(*bool) || f.Former != "false" {
			t.Errorf("--%s is %v, and was %q", name, *f.Value.(*bool), f.Former)
		}
	}
	if sql, _, err := initWith(initOptions(t), "--print-sql"); err != nil || !strings.Contains(sql, "zero_verify") || !strings.Contains(sql, "EVENT") {
		t.Errorf("%v: %s", err, sql)
	}
}

// TestInitWithoutPassword: a pipe hides the exit code, so the client gets a statement that fails.
func TestInitWithoutPassword(t *testing.T) {
	o := initOptions(t)
	o.replPass = "${file:/nowhere/replication.password}"
	sql, _, err := initWith(o, "--print-sql")
	if err == nil || !strings.Contains(err.Error(), "choose a password for zero_repl and write it into that file") {
		t.Errorf("error: %v", err)
	}
	if sql != initFailed {
		t.Errorf("the client gets %q", sql)
	}
}

// TestInitForAnImport: the account is made on request, and never without a password of its own.
func TestInitForAnImport(t *testing.T) {
	o := initOptions(t)
	plain, _, err := initWith(o, "--print-sql")
	if err != nil || strings.Contains(plain, importUser) {
		t.Errorf("nobody asked for it, %v:\n%s", err, plain)
	}
	asked, _, err := initWith(o, "--print-sql", "--import-host", "10.0.0.31", "--import-password-ref", o.password)
	if err != nil || !strings.Contains(asked, "GRANT BINLOG MONITOR, PROCESS, REPLICA MONITOR ON *.* TO 'zero_import'@'10.0.0.31';") {
		t.Errorf("%v:\n%s", err, asked)
	}
	if _, _, err := initWith(o, "--print-sql", "--import-host", "10.0.0.31"); err == nil || !strings.Contains(err.Error(), "--import-password-ref is needed") {
		t.Errorf("without a password: %v", err)
	}
}

// TestInitRequiresTLS: the SQL is run again for a new password, and must not weaken the account then.
func TestInitRequiresTLS(t *testing.T) {
	for want, flags := range map[string]replicationTLSOptions{`'";`: {}, `' REQUIRE SSL";`: {verify: true}, `' REQUIRE X509";`: {cert: "/cert", key: "/key"}} {
		o := initOptions(t)
		o.replTLS = flags
		sql, _, err := initWith(o, "--print-sql")
		_, rest, _ := strings.Cut(sql, "ALTER USER 'zero_repl'")
		if line, _, _ := strings.Cut(rest, "\n"); err != nil || !strings.HasSuffix(line, want) {
			t.Errorf("%+v: %v: %s", flags, err, line)
		}
	}
}
