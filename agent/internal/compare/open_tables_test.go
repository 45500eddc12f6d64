package compare

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// unopenable restarts a replica without one table's file. On MariaDB another table also gets a corrupt root page.
func unopenable(g *group) {
	g.sql("CREATE DATABASE lost")
	for _, table := range []string{"gone", "torn", "sound", "discarded"} {
		g.sql("CREATE TABLE lost."+table+" (id INT PRIMARY KEY)", "INSERT INTO lost."+table+" VALUES (1)")
	}
	g.alone(2, "ALTER TABLE lost.discarded DISCARD TABLESPACE")
	replica := g.servers[2]
	dir, err := replica.Value(g.Context(), "SELECT @@datadir")
	g.must(err)
	opener := &Opener{Logins: g.engine.Logins, Address: replica.Addr()}
	finds := func(found map[string]string, err error) []string {
		g.Helper()
		g.must(err)
		return slices.DeleteFunc(slices.Sorted(maps.Keys(found)), func(name string) bool { return name[:5] != "lost." })
	}
	if got := finds(opener.OpenAll(g.Context())); len(got) > 0 {
		g.Errorf("before the damage: %v", got)
	}

	g.must(replica.Exec(g.Context(), "SHUTDOWN"))
	<-replica.Exited()
	want := []string{"lost.gone"}
	g.must(os.Remove(filepath.Join(dir, "lost/gone.ibd")))
	if g.pick("mariadb", "") != "" {
		const page = 16 << 10
		file, err := os.OpenFile(filepath.Join(dir, "lost/torn.ibd"), os.O_WRONLY, 0)
		g.must(err)
		_, err = file.WriteAt(slices.Repeat([]byte("torn"), page/4), 3*page)
		g.must(err)
		g.must(file.Close())
		want = append(want, "lost.torn")
	}
	g.must(replica.Start(g.Context()))
	g.must(replica.Exec(g.Context(), replica.SQL("START SLAVE")))
	if got := finds(opener.OpenAll(g.Context())); !slices.Equal(got, want) {
		g.Errorf("after the restart: %v, want %v", got, want)
	}
	g.must(replica.Force(g.Context(), "SET sql_log_bin=0", "DROP TABLE lost.gone"))
	if got := finds(opener.OpenDamaged(g.Context())); !slices.Equal(got, want[1:]) {
		g.Errorf("after DROP TABLE: %v, want %v", got, want[1:])
	}
}
