package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestMySQLDependentValues(t *testing.T) { TestDependentValues(t) }

// TestDependentValues: a value that depends on earlier statements is as on a direct connection, in a pool and after a switch.
func TestDependentValues(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, "CREATE DATABASE latin CHARACTER SET latin1")
		t.Cleanup(func() { s.exec(t, "DROP DATABASE latin") })
	}
	const look = `SELECT CONCAT_WS('|',@@optimizer_switch,@@optimizer_trace,@@collation_connection,@@collation_database,@@sql_mode,
		ISNULL(@a),HEX(@a),COLLATION(@a),COLLATION(@b),COLLATION(CONCAT(@a,'z')))`
	cases := []string{
		"SET optimizer_switch='index_merge=off' / SET optimizer_switch='semijoin=off' / SET optimizer_switch='derived_merge=off'",
		"SET optimizer_switch='index_merge=off'; SET optimizer_switch='semijoin=off'",
		"SET NAMES utf8mb4 COLLATE utf8mb4_bin / SET @a='a' / SET NAMES latin1 / SET @b='b' / SET NAMES utf8mb4",
		"SET NAMES latin1 / SET @a='a' / SET NAMES latin1",
		"SET NAMES latin1, @a='a'",
		"SET collation_connection=CONCAT('latin1','_bin'); SET @a='a'; SET NAMES utf8mb4",
		"USE latin / SET CHARACTER SET utf8mb4 / SET @a='a' / USE shop",
		"SET collation_database=latin1_bin / USE latin",
	}
	if onMySQL(t) {
		cases = append(cases, "SET optimizer_trace='one_line=on' / SET optimizer_trace='enabled=off'",
			"SET NAMES latin1 / SET @a=1 / SET NAMES utf8mb4",
			"SET NAMES latin1 / SET @a=1.5+1; SET NAMES utf8mb4",
			"SET NAMES latin1 / SET @a=1 / SET NAMES utf8mb4 / SET @a=NULL",
			"SET NAMES latin1, @a=-1e3",
			"SET NAMES binary / SET @a=1+1 / SET NAMES utf8mb4",
			"USE latin / SET CHARACTER SET utf8mb4 / SET @a=1 / USE shop")
	} else {
		cases = append(cases, "SET sql_mode='EMPTY_STRING_IS_NULL' / SET @a='' / SET sql_mode=DEFAULT",
			"SET sql_mode='EMPTY_STRING_IS_NULL', @a=''", "SET old_mode='' / SET NAMES utf8 / SET old_mode=DEFAULT")
	}
	for _, statements := range cases {
		for _, pooled := range []bool{true, false} {
			p := newProxy(t, a.addr, unhurried)
			if pooled {
				p.pooled(PoolLimits{Max: 1})
			}
			c, direct, other := raw(t, p.addr, poolCaps), raw(t, a.addr, poolCaps), raw(t, p.addr, poolCaps)
			for text := range strings.SplitSeq(statements, " / ") {
				for _, client := range []*rawClient{c, direct} {
					for r := client.must(text); r.ok.Status&packet.StatusMoreResults != 0; {
						if r = client.result(); r.err != nil {
							t.Fatalf("%s: %v", text, r.err)
						}
					}
				}
				other.must("DO 1")
			}
			if !pooled {
				p.moveTo(t, b.addr)
			}
			if got, want := c.value(look), direct.value(look); got != want {
				t.Errorf("%s; pooled: %v\n got %s\nwant %s", statements, pooled, got, want)
			}
			for _, client := range []*rawClient{c, direct, other} {
				client.send(packet.ComQuit)
			}
		}
	}
}
