package testkit

import (
	"reflect"
	"testing"
)

func TestPool(t *testing.T) {
	pool := &Pool{
		Size: 2, Config: ServerConfig{Args: []string{"--log-bin=bin"}},
		Prepare: "CREATE USER repl@localhost IDENTIFIED BY 'r'; GRANT REPLICATION SLAVE ON *.* TO repl@localhost",
	}
	t.Cleanup(func() { must(t, pool.Close()) })
	NeedMaria(t)
	var first *Group
	t.Run("a test leaves everything behind", func(t *testing.T) {
		first = pool.Take(t)
		ctx, primary, replica := t.Context(), first.Servers[0], first.Servers[1]
		must(t, replica.Follow(ctx, primary.Instance, Account{"repl", "r"}))
		must(t, primary.Settle(ctx, replica.Instance))
		must(t, first.Exec(ctx, primary, "CREATE DATABASE app; CREATE TABLE app.t (id INT); CREATE USER u; CREATE ROLE r"))
		if s, err := replica.Row(ctx, "SHOW SLAVE STATUS"); err != nil || s["Gtid_IO_Pos"] != "0-1-4" {
			t.Errorf("the replica has received %q, %v", s["Gtid_IO_Pos"], err)
		}
		must(t, primary.Exec(ctx, "XA START 'x'; INSERT INTO app.t VALUES (1); XA END 'x'; XA PREPARE 'x'"))
		must(t, primary.Exec(ctx, "SET GLOBAL sql_mode='', GLOBAL long_query_time=0.5, GLOBAL read_only=1"))
		must(t, replica.Pause(ctx))
	})
	t.Run("the next finds nothing", func(t *testing.T) {
		g := pool.Take(t)
		if g != first {
			t.Fatal("the group was not lent again")
		}
		for i, s := range g.Servers {
			if have, err := s.baseline(t.Context()); err != nil || !reflect.DeepEqual(have, g.baselines[i]) {
				t.Errorf("server %d has %v, %v", i+1, have, err)
			}
			for _, query := range []string{"XA RECOVER", "SHOW SLAVE STATUS", "SHOW SLAVE HOSTS", "SELECT 1 FROM DUAL WHERE @@gtid_current_pos != ''"} {
				if rows, err := s.Rows(t.Context(), query); err != nil || len(rows) > 0 {
					t.Errorf("server %d: %s: %v, %v", i+1, query, rows, err)
				}
			}
		}
	})
}

func TestReaches(t *testing.T) {
	for position, want := range map[string]bool{"": false, "0-1-4": false, "0-1-5": true, "0-2-6": true, "7-1-9": false, "7-1-1,0-1-5": true} {
		if reaches(position, "0-1-5") != want {
			t.Errorf("%q reaches 0-1-5: want %t", position, want)
		}
	}
}
