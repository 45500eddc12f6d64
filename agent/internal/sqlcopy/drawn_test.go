package sqlcopy

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/dump"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// drawing is a drawn database at the source. Moving in and restoring tables share the dump, so it is copied in both ways.
type drawing struct {
	rig
	*rand.Rand
	t        *testing.T
	database string
	latin1   bool // of the session that creates the programs
	tables   []string
	probes   []string // queries whose answers a copy must repeat

	unprintable bool // a name has a backslash before a line break, so SQL for the client mysql may be refused
}

// draw runs some rounds, and ten times as many without -short.
func (r rig) draw(t *testing.T, rounds uint64, round func(*drawing)) {
	if !testing.Short() {
		rounds *= 10
	}
	for n := range rounds {
		r.round(t, fmt.Sprint(n), func(d *drawing) {
			d.Rand = rand.New(rand.NewPCG(testkit.Seed(), n))
			round(d)
		})
	}
}

func (r rig) round(t *testing.T, name string, run func(*drawing)) {
	t.Run(name, func(t *testing.T) {
		d := &drawing{rig: r, t: t, database: "drawn"}
		defer d.drop(r.from)
		defer d.drop(r.to)
		run(d)
	})
}

func (d *drawing) oneOf(choices ...string) string { return choices[d.IntN(len(choices))] }

// visit lends a new session, because a dump changes its session's settings.
func (d *drawing) visit(s *testkit.Server, use func(context.Context, *sql.Conn) error) error {
	db, err := sql.Open("mysql", "root@unix("+s.Socket()+")/")
	must(d.t, err)
	defer db.Close()
	conn, err := db.Conn(d.t.Context())
	must(d.t, err)
	defer conn.Close()
	return use(d.t.Context(), conn)
}

func (d *drawing) exec(s *testkit.Server, statements ...string) {
	d.t.Helper()
	must(d.t, d.visit(s, func(ctx context.Context, conn *sql.Conn) error { return child.Exec(ctx, conn, statements...) }))
}

func (d *drawing) drop(s *testkit.Server) {
	d.exec(s, "DROP DATABASE IF EXISTS "+sqlquote.Name(d.database))
}

// answers has a line for each row of the probes.
func (d *drawing) answers(s *testkit.Server) (lines []string, _ error) {
	err := d.visit(s, func(ctx context.Context, conn *sql.Conn) error {
		for _, probe := range append([]string{"USE " + sqlquote.Name(d.database)}, d.probes...) {
			rows, err := child.Query(ctx, conn, probe)
			if err != nil {
				return err
			}
			lines = append(lines, fmt.Sprintf("%q has %d rows", probe, len(rows)))
			for _, row := range rows {
				lines = append(lines, fmt.Sprintf("%q", row))
			}
		}
		return nil
	})
	return lines, err
}

// copyInEveryWay compares each copy with the source, without the dump's own checksum.
func (d *drawing) copyInEveryWay() {
	want, err := d.answers(d.from)
	must(d.t, err)
	judge := func(way string, err error) {
		var got []string
		if err == nil {
			got, err = d.answers(d.to)
		}
		if err != nil {
			d.t.Errorf("%s: %.1500q", way, err)
			return
		}
		for i := range want {
			if got[i] != want[i] {
				d.t.Errorf("%s: got\n%.1500s\nwant\n%.1500s", way, got[i], want[i])
				return
			}
		}
	}
	whole := dump.Name{Database: d.database}
	judge("moving in", d.moveIn())
	d.drop(d.to)
	if err := d.pipe(dump.Selection{Source: whole, As: whole}); err == nil || !d.unprintable || !strings.Contains(err.Error(), "would drop the backslash") {
		judge("printed SQL", err)
	}
	d.drop(d.to)
	judge("a database's restore", d.load(dump.Selection{Source: whole, As: whole}))
	if d.t.Failed() {
		return
	}
	for _, table := range d.tables {
		name := dump.Name{Database: d.database, Table: table}
		typed, err := dump.ParseName(name.String())
		must(d.t, err)
		must(d.t, d.load(dump.Selection{Source: typed, As: dump.Name{Database: d.database, Table: "beside"}}))
		d.exec(d.to, "USE "+sqlquote.Name(d.database), "SET foreign_key_checks=0", "DROP TABLE beside, "+sqlquote.Name(table))
		judge("a table's restore", d.load(dump.Selection{Source: typed, As: name}))
	}
}

func (d *drawing) moveIn() error {
	return d.visit(d.to, func(ctx context.Context, to *sql.Conn) error {
		_, err := Plan{source: d.source}.Load(ctx, to, func(int64) error { return nil })
		return err
	})
}

func (d *drawing) load(s dump.Selection) error {
	return d.visit(d.from, func(_ context.Context, from *sql.Conn) error {
		return d.visit(d.to, func(ctx context.Context, to *sql.Conn) error {
			_, err := dump.Options{NeedTriggers: true}.Load(ctx, s, from, to)
			return err
		})
	})
}

// pipe gives the printed SQL to the flavour's client.
func (d *drawing) pipe(s dump.Selection) error {
	return d.visit(d.from, func(ctx context.Context, from *sql.Conn) error {
		var text bytes.Buffer
		if _, err := s.Print(ctx, from, &text); err != nil {
			return err
		}
		client := exec.CommandContext(ctx, d.to.Pick("mariadb", testkit.MySQLProgram("mysql")), "--no-defaults", "-uroot", "-S", d.to.Socket())
		client.Stdin = &text
		if out, err := client.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out[max(0, len(out)-1000):])
		}
		return nil
	})
}

// pieces mean something to a server, a client or a pattern.
var pieces = []string{
	"`", "``", "'", `"`, `\`, " ", ".", ",", ";", ";;", "(", ")", "%", "%s", "_", "?", "@", "#", "-- ", "/*", "*/", "/", "$", "\n", "\t",
	"ü", "€", "表", "a", "B", "0", "ON", "NULL", `\G`,
}

func (d *drawing) text(most int, further ...string) string {
	var text strings.Builder
	for range d.IntN(most + 1) {
		text.WriteString(d.oneOf(append(further, pieces...)...))
	}
	return text.String()
}
