package sqltext

import "testing"

func TestPlainlyLogs(t *testing.T) {
	for want, texts := range map[bool][]string{
		true: {
			"insert t values (1)", "INSERT INTO t SELECT * FROM tmp", "SELECT 1;; /* */ DELETE FROM t", "/*!40000 ALTER TABLE t DISABLE KEYS */",
			"SET STATEMENT max_statement_time=1 FOR TRUNCATE t", "DROP TABLE tmp, t", "CREATE TABLE tmp (n INT)", "SELECT NEXTVAL(s)", "FLUSH PRIVILEGES",
			"ANALYZE TABLE t", "ANALYZE DELETE FROM logs", "WITH c AS (SELECT 1) UPDATE t SET n=1", "LOAD DATA INFILE 'f' INTO TABLE t", "SET PASSWORD='x'",
			"GRANT r TO u", "UPDATE other.tmp SET n=1", "INSERT",
		},
		false: {
			"", "SELECT f(n) INTO @n FROM t", "SELECT GET_LOCK('a',1)", "SELECT '; DELETE FROM t'", "CALL p()", "EXPLAIN DELETE FROM t", "ANALYZE SELECT 1",
			"INSERT IGNORE INTO `tmp` SELECT * FROM t", "DROP TABLE IF EXISTS tmp", "CREATE UNIQUE INDEX i ON tmp (n)", "DROP PREPARE s", "LOCK TABLES t READ",
			"CREATE OR REPLACE TEMPORARY TABLE u (n INT); INSERT u VALUES (1)", "FLUSH /*!40101 LOCAL */ TABLES", "FLUSH TABLES WITH READ LOCK", "SET STATEMENT",
		},
	} {
		for _, text := range texts {
			if got := new(Mode).PlainlyLogs([]byte(text), func(key string) bool { return key == ".tmp" }); got != want {
				t.Errorf("%s: %v", text, got)
			}
		}
	}
}
