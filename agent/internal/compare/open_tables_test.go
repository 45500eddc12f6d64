package compare

import (
	"database/sql"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
)

// unopenable restarts a replica without the files of a table and of a partition. On MariaDB another table gets a corrupt root
// page, and on MySQL a FULLTEXT index loses a file.
func unopenable(g *group) {
	g.sql("CREATE DATABASE lost")
	for _, table := range []string{"gone", "torn", "sound", "discarded"} {
		g.sql("CREATE TABLE lost."+table+" (id INT PRIMARY KEY)", "INSERT INTO lost."+table+" VALUES (1)")
	}
	g.sql("CREATE TABLE lost.parted (id INT PRIMARY KEY) PARTITION BY HASH(id) PARTITIONS 2", "CREATE TABLE lost.texts (t TEXT, FULLTEXT(t))")
	g.alone(2, "ALTER TABLE lost.discarded DISCARD TABLESPACE")
	replica := g.servers[2]
	dir, err := replica.Value(g.Context(), "SELECT @@datadir")
	g.must(err)
	db, err := mysql.New(mysql.Config{Address: replica.Addr(), Socket: replica.Socket(), User: "agent", Password: func() (string, error) { return "a", nil }})
	g.must(err)
	defer db.Close() // it fails for the connections from before the restart
	g.must(db.Ping(g.Context()))
	opener := &Opener{Logins: mysql.AccountsOf(db), Address: replica.Addr()}
	finds := func(found map[string]string, err error) []string {
		g.Helper()
		g.must(err)
		return slices.DeleteFunc(slices.Sorted(maps.Keys(found)), func(name string) bool { return !strings.HasPrefix(name, "lost.") })
	}
	if got := finds(opener.OpenAll(g.Context())); len(got) > 0 {
		g.Errorf("before the damage: %v", got)
	}

	root, err := sql.Open("mysql", "root@unix("+replica.Socket()+")/")
	g.must(err)
	defer root.Close() // the restart ends its session
	if g.pick("", "mysql") != "" {
		g.must(replica.Exec(g.Context(), "SET GLOBAL super_read_only=0"))
	}
	_, err = root.ExecContext(g.Context(), "LOCK TABLES lost.sound WRITE")
	g.must(err)
	if found, err := opener.OpenAll(g.Context()); err == nil {
		g.Errorf("a locked table passes for a sound one: %v", found)
	}

	g.must(replica.Exec(g.Context(), "SHUTDOWN"))
	<-replica.Exited()
	remove := func(pattern string) string {
		files, err := filepath.Glob(filepath.Join(dir, "lost", pattern+".ibd"))
		if err != nil || len(files) != 1 {
			g.Fatalf("%s matches %v: %v", pattern, files, err)
		}
		g.must(os.Remove(files[0]))
		return "lost." + strings.TrimSuffix(filepath.Base(files[0]), ".ibd")
	}
	want := []string{remove("gone"), g.pick("lost.parted", remove("parted#?#p1"))}
	if g.pick("mariadb", "") != "" {
		const page = 16 << 10
		file, err := os.OpenFile(filepath.Join(dir, "lost/torn.ibd"), os.O_WRONLY, 0)
		g.must(err)
		_, err = file.WriteAt(slices.Repeat([]byte("torn"), page/4), 3*page)
		g.must(err)
		g.must(file.Close())
		want = append(want, "lost.torn")
	} else {
		want = append(want, remove("fts_*_index_4"))
	}
	slices.Sort(want)
	g.must(replica.Start(g.Context()))
	g.must(replica.Exec(g.Context(), replica.SQL("START SLAVE")))
	if got := finds(opener.OpenAll(g.Context())); !slices.Equal(got, want) {
		g.Errorf("after the restart: %v, want %v", got, want)
	}
	g.must(replica.Force(g.Context(), "SET sql_log_bin=0", "DROP TABLE lost.gone"))
	want = slices.DeleteFunc(want, func(name string) bool { return name == "lost.gone" })
	if got := finds(opener.OpenDamaged(g.Context())); !slices.Equal(got, want) {
		g.Errorf("after DROP TABLE: %v, want %v", got, want)
	}
}
