package sqltext

import (
	"strings"
	"testing"
)

var logBinCases = map[LogBinUse][]string{
	{Off: true}: {
		"SET sql_log_bin=0", "set SQL_LOG_BIN := off", "SET SESSION sql_log_bin = FALSE", "SET LOCAL `sql_log_bin`='OFF'", "SET GLOBAL sql_log_bin=0",
		"SET @@sql_log_bin=0", "SET @@SESSION.SQL_LOG_BIN= 0", "SET @@local.`sql_log_bin`=0", "SET @@`sql_log_bin`=0", "SET @@session . sql_log_bin=0",
		`SET "sql_log_bin"=0`, "SET/**/sql_log_bin/* on */=0 -- 1", "SET NAMES utf8, @a=IF(1,2,3), sql_log_bin=0, @b=1", "SET sql_log_bin=1, sql_log_bin=0",
		"SET sql_log_bin=1-1", "SET sql_log_bin=(SELECT 0)", "SET sql_log_bin=(1)-(1)", "SET sql_log_bin=?", "SET sql_log_bin=@@read_only", "SET sql_log_bin=b'0'",
		"SET @a=0, sql_log_bin=@a", "SET @a=0; SET sql_log_bin=@a", "SET sql_log_bin=@a, sql_log_bin=@b", "SET sql_log_bin=@'a; DO 1",
		"DO 1; SET sql_log_bin=0; DO 2", "UPDATE t SET a=1; SET sql_log_bin=0", "ALTER TABLE event ADD begin DATE; SET sql_log_bin=0",
		"/*!40101 SET sql_log_bin=0 */", "/*M!100100 SET @@session.sql_log_bin=0*/", "SET /*!50000 sql_log_bin=0, */ @a=1", "SET sql_log_bin=1 /*!50000 -1 */",
		"/*!99999 UPDATE t */ SET sql_log_bin=0", "SET sql_log_bin /*!99999 x */ =0",
		"SET STATEMENT sql_log_bin=0 FOR INSERT INTO t VALUES (1)", "SET STATEMENT sql_mode='', sql_log_bin=OFF FOR DO 1", "SET STATEMENT sql_mode='' FOR SET sql_log_bin=0",
		"BEGIN NOT ATOMIC SET sql_log_bin=0; DELETE FROM t; SET sql_log_bin=1; END", "IF REPLACE('a','b','c') THEN SET sql_log_bin=0; END IF",
		"CREATE PROCEDURE p() BEGIN IF 1 THEN DO CASE WHEN 1 THEN 2 END; END IF; CASE 1 WHEN 1 THEN DO 1; END CASE; END; SET sql_log_bin=0",
		"PREPARE s FROM 'SET sql_log_bin=0'", "PREPARE s FROM 'SET sql_log_bin=@a'", `PREPARE s FROM 'SET\nsql_log_bin=\'OFF\''`, "PREPARE s FROM _utf8'SET sql_log_bin' '=0'",
		"EXECUTE IMMEDIATE 'SET sql_log_bin=?' USING 0", "EXECUTE IMMEDIATE CONCAT('SET sql_log_bin=', 0)", "SET @q='SET sql_log_bin=0'; PREPARE s FROM @q; EXECUTE s",
	},
	{}: {
		"SET sql_log_bin=1", "SET @@session.sql_log_bin := ON;", "SET sql_log_bin='on', @a=0", "SET sql_log_bin=TRUE", "SET sql_log_bin=DEFAULT", "SET sql_log_bin=(1)",
		"SET sql_log_bin=@@session.sql_log_bin", "/*!40101 SET sql_log_bin=1 */", "SET sql_log_bin=/*!50000 1 */", "SET STATEMENT sql_log_bin=1 FOR DO 0",
		"SELECT @@sql_log_bin=0", "SET @a=@@sql_log_bin=0", "SET @sql_log_bin=0", "SET @a.sql_log_bin=0", "SET my_sql_log_bin=0", "SHOW VARIABLES LIKE 'sql_log_bin'",
		"SELECT 'SET sql_log_bin=0'", "SET @q='SET sql_log_bin=0'", "DO 1 /* SET sql_log_bin=0 */", "DO 1 # ; SET sql_log_bin=0",
		"UPDATE t SET sql_log_bin=0", "INSERT INTO t SET a=1, sql_log_bin=0", "SET STATEMENT sql_mode='' FOR REPLACE t SET sql_log_bin=0",
		"SELECT CAST(a AS CHAR CHARACTER SET utf8), @@sql_log_bin=0", "PREPARE s FROM 'SET sql_log_bin=1'", "PREPARE s FROM 'SELECT ''SET sql_log_bin=0'''",
		"CREATE DEFINER=root@localhost PROCEDURE p() BEGIN IF 1 THEN DO 1; END IF; SET sql_log_bin=0; END", "ALTER EVENT e DO SET sql_log_bin=0",
	},
	{Value: "@MYSQLDUMP_TEMP_LOG_BIN"}: {"SET @@SESSION.SQL_LOG_BIN = @MYSQLDUMP_TEMP_LOG_BIN;", "/*!40101 SET sql_log_bin=@MYSQLDUMP_TEMP_LOG_BIN, @b=0 */"},
	{Source: "@`q`"}:                   {"PREPARE s FROM @`q`", "EXECUTE IMMEDIATE @`q` USING 1"},
}

func TestLogBin(t *testing.T) {
	for want, texts := range logBinCases {
		for _, text := range texts {
			if got := (Mode{}).LogBin([]byte(text)); got != want && !(got.Off && want.Off) {
				t.Errorf("%s: %+v, want %+v", text, got, want)
			}
		}
	}
}

func FuzzLogBin(f *testing.F) {
	for _, texts := range logBinCases {
		for _, text := range texts {
			f.Add([]byte(text))
		}
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		Mode{}.LogBin(text)
		if got, want := NamesLogBin(text), strings.Contains(LowerASCII(text), logBinName); got != want {
			t.Errorf("%q names sql_log_bin: %v, want %v", text, got, want)
		}
	})
}
