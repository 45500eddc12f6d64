package mysql

import "testing"

func TestMySQLSplitOpensNoMemoryTable(t *testing.T) {
	if !*long {
		t.Skip("runs with -long")
	}
	TestSplitOpensNoMemoryTable(t)
}

// TestSplitOpensNoMemoryTable: a restarted replica logs an errant transaction when it first opens such a table.
func TestSplitOpensNoMemoryTable(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for s, name := range map[*mariadb]string{a: "primary", b: "replica"} {
		s.exec(t, "SET sql_log_bin=0; CREATE TABLE shop.here (name CHAR(7)); INSERT shop.here VALUES ('"+name+"');"+
			"CREATE TABLE shop.mem (n INT) ENGINE=MEMORY; CREATE TABLE shop.`é.m` (n INT) ENGINE=MEMORY; CREATE TABLE shop.`é.i` (n INT);"+
			"CREATE VIEW shop.near AS SELECT n FROM shop.mem; CREATE VIEW shop.far AS SELECT n FROM shop.near;"+
			"CREATE VIEW shop.plain AS SELECT name FROM shop.here; FLUSH ENGINE LOGS; FLUSH TABLES; SET sql_log_bin=1")
	}
	b.proc.Kill()
	if err := b.proc.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	replicate(t, a, b)
	a.exec(t, "CREATE TABLE shop.altered (n INT)")
	p := splitProxy(t, a, b)
	c := p.conn(t)
	read := func(reason string, tables ...string) {
		for _, table := range tables {
			p.routes(t, reason, func() {
				if one(t, c, "SELECT name FROM here WHERE (SELECT COUNT(*) FROM "+table+")>=0") == "replica" && reason != "" {
					t.Errorf("the replica has read %s", table)
				}
			})
		}
	}
	read("", "plain", "shop.`é.i`", "altered")
	mustExec(t, c, "ALTER TABLE altered ENGINE=MEMORY")
	read("view", "altered", "far", "near", "mem", "shop.mem", "`shop`.`é.m`")
	onReplica(t, c)
	gtids := b.proc.Pick("SELECT @@gtid_binlog_state", "SELECT @@gtid_executed")
	want := a.scalar(t, gtids)
	if got := b.scalar(t, gtids); got != want {
		t.Errorf("the replica has logged %s, the primary %s", got, want)
	}
	b.scalar(t, "SELECT COUNT(*) FROM shop.mem")
	if b.scalar(t, gtids) == want {
		t.Error("a direct read logs nothing on the replica, so this test shows nothing")
	}
}
