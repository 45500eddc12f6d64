package dbserver

import (
	"context"
	"testing"
	"time"
)

func (s loadSite) longWrites(t *testing.T) {
	must(t, s.root.Exec(t.Context(), "CREATE DATABASE jobs", "CREATE TABLE jobs.t (id INT PRIMARY KEY)", "SET GLOBAL time_zone = '-11:00'"))
	during := func(statement string, then func()) {
		must(t, s.root.connect(t.Context(), func(ctx context.Context, open session) error {
			_, err := open.conn.ExecContext(ctx, "BEGIN; "+statement)
			must(t, err)
			then()
			return nil
		}))
	}
	during("SELECT * FROM jobs.t", func() {
		during("INSERT INTO jobs.t VALUES (1)", func() {
			for age, want := range map[time.Duration]int{0: 1, time.Hour: 0} {
				if found, err := s.root.LongWrites(t.Context(), age); err != nil || len(found) != want {
					t.Errorf("from the age of %s: %v (%v), want %d", age, found, err, want)
				}
			}
		})
	})
}
