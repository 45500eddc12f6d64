package bank

import (
	"database/sql"
	"errors"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestHold(t *testing.T)      { testHold(t, testkit.FlavorMariaDB) }
func TestMySQLHold(t *testing.T) { testHold(t, testkit.FlavorMySQL) }

// testHold: a session without replay, at another proxy, writes only after a slow replay has got its former time and id.
func testHold(t *testing.T, flavor string) {
	fleet.Variant(t, "TestKill")
	t.Run("failover", func(t *testing.T) {
		s := newSite(t, plan{flavor: flavor})
		s.holdsThrough(func() (err error) {
			s.primary, err = s.AwaitSuccessor(t.Context(), 0)
			return err
		})
	})
	t.Run("restart", func(t *testing.T) {
		s := newSite(t, plan{flavor: flavor})
		_, err := s.Fleet.Ctl(t.Context(), "group", "maintenance", stage.Group, "on", "--reason", "no failover")
		s.must(err)
		s.holdsThrough(func() error { return s.RestartServer(t.Context(), 0) })
	})
}

// holdsThrough kills the primary. reopen gives the group a primary again.
func (s *site) holdsThrough(reopen func() error) {
	t := s.T
	s.must(s.Servers[0].Exec(t.Context(), "CREATE DATABASE bank_hold", "CREATE TABLE bank_hold.outbox (id INT AUTO_INCREMENT PRIMARY KEY)",
		"CREATE TABLE bank_hold.stock (id INT PRIMARY KEY, back INT, at DATETIME(6))", "INSERT INTO bank_hold.stock VALUES (1,0,NOW(6))"))
	s.must(s.PushReplay(t.Context(), false))
	other := s.session(1)
	s.must(s.PushReplay(t.Context(), true))
	replayed := s.session(0)
	s.must(s.CaughtUp(t.Context(), 0))

	const touch, send = "UPDATE stock SET back=back+(NOW(6)<at), at=NOW(6)", "INSERT INTO outbox VALUES ()"
	first, err := replayed("BEGIN", "DO SLEEP(1.2)", touch, send)
	s.must(err)
	s.must(s.Servers[0].Kill())
	committed, reopened := make(chan error, 1), make(chan error, 1)
	go func() { reopened <- reopen() }()
	go func() {
		_, err := replayed("COMMIT")
		committed <- err
	}()
	second, err := other(touch, send, "DELETE FROM outbox WHERE id=LAST_INSERT_ID()")
	s.must(errors.Join(err, <-committed, <-reopened))
	back, err := s.Servers[s.primary].Value(t.Context(), "SELECT back FROM bank_hold.stock")
	s.must(err)
	if first == second || back != "0" {
		t.Errorf("the messages have the ids %d and %d, and the time went back %s times", first, second, back)
	}
}

// session logs in to a proxy. Its result runs statements, and returns their highest insert id.
func (s *site) session(proxy int) func(texts ...string) (int64, error) {
	cfg, err := mysql.ParseDSN(s.DSN(s.Proxies[proxy]))
	s.must(err)
	cfg.DBName, cfg.ReadTimeout = "bank_hold", patience
	connector, err := mysql.NewConnector(cfg)
	s.must(err)
	db := sql.OpenDB(connector)
	s.Cleanup(func() { s.must(db.Close()) })
	conn, err := db.Conn(s.Context())
	s.must(err)
	s.Cleanup(func() { s.must(conn.Close()) })
	return func(texts ...string) (highest int64, _ error) {
		for _, text := range texts {
			result, err := conn.ExecContext(s.Context(), text)
			if err != nil {
				return 0, err
			}
			id, err := result.LastInsertId()
			if err != nil {
				return 0, err
			}
			highest = max(highest, id)
		}
		return highest, nil
	}
}
