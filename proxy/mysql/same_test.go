package mysql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestSameAfterAMove runs each session twice: on a server itself, and through the proxy with a planned switch before the last
// statement. Both runs must give the same answer. A session that cannot be moved must end with the reason.
func TestSameAfterAMove(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	const schema = `SET sql_log_bin=0; CREATE OR REPLACE DATABASE east; CREATE OR REPLACE DATABASE west;
		CREATE TABLE east.side AS SELECT 'east' s; CREATE TABLE west.side AS SELECT 'west' s; CREATE SEQUENCE east.tickets;
		CREATE TABLE east.ids (id BIGINT AUTO_INCREMENT PRIMARY KEY) AUTO_INCREMENT=1234570785583; SET sql_log_bin=1`
	b.exec(t, schema)
	for name, tt := range map[string]struct{ script, closed string }{
		"prepared, then USE":                 {script: "?SELECT s FROM side|USE west|!"},
		"USE only after the move":            {script: "?SELECT s FROM side|move|USE west|SET NAMES latin1|!"},
		"PREPARE between two sql_modes":      {script: `SET sql_mode=ANSI_QUOTES|PREPARE p FROM 'SELECT "s" FROM side'|SET sql_mode=''|EXECUTE p`},
		"PREPARE keeps the results' charset": {script: "SET NAMES latin1|SET character_set_results=NULL|PREPARE p FROM 'SELECT 1'|SELECT @@character_set_results"},
		"prepared after an expression":       {script: `SET sql_mode=CONCAT(@@sql_mode,',ANSI_QUOTES')|?SELECT "s" AS last_error FROM side|!`},
		"rows found after the move":          {script: "?SELECT FOUND_ROWS()|SET sql_mode=''|move|SELECT SQL_CALC_FOUND_ROWS * FROM seq_1_to_9 LIMIT 1|!"},
		"rows found before the move":         {script: "SELECT SQL_CALC_FOUND_ROWS * FROM seq_1_to_9 LIMIT 1|SELECT FOUND_ROWS()"},
		"sequence before the move":           {"SELECT NEXTVAL(tickets)|SELECT LASTVAL(tickets)", "sequences"},
		"sequence after the move":            {script: "SELECT NEXTVAL(tickets)|SELECT NEXTVAL(tickets) - LASTVAL(tickets)"},
		"USE stays":                          {script: "?SELECT s FROM side|USE west|move|!|SELECT DATABASE()"},
		"PREPARE, then USE":                  {script: "PREPARE p FROM 'SELECT s FROM side'|USE west|EXECUTE p"},
		"prepared, then sql_mode":            {script: `?SELECT "s" FROM side|SET sql_mode='ANSI_QUOTES'|!`},
		"sql_mode stays":                     {script: `?SELECT "s" FROM side|SET sql_mode='ANSI_QUOTES'|move|!|SELECT @@sql_mode`},
		"prepared between two sql_modes":     {script: `SET sql_mode='ANSI_QUOTES'|?SELECT "s" FROM side|SET sql_mode=''|!`},
		"prepared, then SET NAMES":           {script: "?SELECT CHAR_LENGTH('ü')|SET NAMES latin1|!"},
		"variable between two NAMES":         {script: "SET NAMES latin1|SET @a='\xfc'|SET NAMES utf8mb4|SELECT @a, CHARSET(@a)"},
		"variable between two sql_modes":     {script: `SET sql_mode='NO_BACKSLASH_ESCAPES'|SET @a='a\nb'|SET sql_mode=''|SELECT @a`},
		"prepared SET":                       {script: "?SET SESSION sql_mode='ANSI'|!|SELECT @@sql_mode"},
		"two settings at once":               {script: "SET SESSION sql_mode='PIPES_AS_CONCAT',SESSION time_zone='+01:00'|SELECT @@sql_mode, @@time_zone"},
		"head of a dump":                     {script: "/*!40100 SET @@SQL_MODE='' */|/*!40014 SET @OLD=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */|SELECT @@sql_mode, @OLD, @@foreign_key_checks"},
		"results without conversion":         {script: "SET character_set_results=NULL|SET @a=CONCAT('ü')|SELECT @a, @@character_set_results"},
		"no rows wanted":                     {script: "SET sql_select_limit=0|SET @a=1+1|SELECT @a LIMIT 1"},
		"column added after prepare":         {script: "?SELECT * FROM side LIMIT 0|ALTER TABLE side ADD n INT|!"},
		"id of 64 bits":                      {script: "INSERT INTO ids VALUES (NULL)|SELECT LAST_INSERT_ID() AS ID"},
		"id by RETURNING":                    {script: "INSERT INTO ids VALUES (NULL) RETURNING id|SELECT LAST_INSERT_ID()"},
		"id by an expression":                {script: "SELECT LAST_INSERT_ID(41+1)|SELECT LAST_INSERT_ID()"},
		"id by an expression, replaced":      {script: "SELECT LAST_INSERT_ID(41+1)|INSERT INTO ids VALUES (NULL)|SELECT LAST_INSERT_ID()"},
		"SET behind a megabyte":              {script: "DO '" + strings.Repeat("x", 1<<20) + "'; SET @a=7|SELECT @a"},
		"renamed temporary table":            {"CREATE TEMPORARY TABLE t (s INT)|ALTER TABLE t RENAME side|DROP TABLE IF EXISTS t|SELECT s FROM side", "temporary tables"},
	} {
		t.Run(name, func(t *testing.T) {
			steps := strings.Split("USE east|"+tt.script, "|")
			if !slices.Contains(steps, "move") {
				steps = slices.Insert(steps, len(steps)-1, "move")
			}
			play := func(address string, move func(string)) rawResult {
				a.exec(t, schema)
				return raw(t, address, rawCaps&^packet.CapNoSchema).play(steps, move)
			}
			p := newProxy(t, a.addr)
			want, got := play(a.addr, func(string) {}), play(p.addr, func(string) { p.moveTo(t, b.addr) })
			sameOrClosed(t, got, want, tt.closed)
		})
	}
}

// play runs steps and returns the last answer. "?" prepares a statement by the binary protocol, and "!" executes it.
// A step in lower case is an event.
func (c *rawClient) play(steps []string, event func(string)) (r rawResult) {
	var id uint32
	for i, step := range steps {
		switch {
		case r.err != nil:
			c.t.Fatalf("step %d: %v", i, r.err)
		case step == "!":
			r = c.execute(id, 0)
		case step[0] == '?':
			id, _, _ = c.prepare(step[1:])
		case step == "reset":
			c.send(packet.ComResetConnection)
			r = c.result()
		case step == strings.ToLower(step):
			event(step)
		default:
			r = c.query(step)
			for range strings.Count(step, ";") {
				r = c.result()
			}
		}
	}
	return r
}

// sameOrClosed expects the server's own answer, or an error that contains closed if that is not empty.
func sameOrClosed(t *testing.T, got, want rawResult, closed string) {
	t.Helper()
	switch {
	case want.err != nil:
		t.Fatalf("the server itself: %v", want.err)
	case closed != "" && (got.err == nil || !strings.Contains(got.err.Message, closed)):
		t.Errorf("got %q, %v; want an error with %q", got.rows, got.err, closed)
	case closed == "" && (got.err != nil || fmt.Sprint(got.rows) != fmt.Sprint(want.rows)):
		t.Errorf("got %q, %v; the server itself gives %q", got.rows, got.err, want.rows)
	}
}
