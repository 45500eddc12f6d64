package mysql

import (
	"crypto/tls"
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestMySQLLikeMariaDB runs the most important tests of real servers on MySQL. ZERO_FLAVOR=mysql runs all.
func TestMySQLLikeMariaDB(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"state": TestStateIsRestored, "unmovable": TestUnmovable, "hidden state": TestHiddenStateIsSameOrClosed, "unseen state": TestUnseenStateIsNotMoved,
		"tracking": TestTrackingIsInvisible, "flags": TestFlagsOutlastAServersChange, "reset": TestResetConnection,
		"fence": TestFencedPrimary, "fenced transaction": TestFencedTransaction, "greeting": TestGreetingHasTheServersFlags,
		"functions": TestFreeNamesAreNotTakenAsBuiltIn, "repeated read": TestARepeatedReadWritesNothing,
	} {
		t.Run(name, test)
	}
}

// TestMySQLSessionOfAnOrdinaryAccountMoves has an account with privileges on one database only.
func TestMySQLSessionOfAnOrdinaryAccountMoves(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, `CREATE USER plain IDENTIFIED BY 'app-password'; GRANT SELECT, INSERT, EXECUTE ON shop.* TO plain; CREATE ROLE clerk; GRANT clerk TO plain;
			GRANT SESSION_VARIABLES_ADMIN ON *.* TO clerk;
			CREATE TABLE shop.ids (id SERIAL) AUTO_INCREMENT=70000; CREATE PROCEDURE shop.assigns() SET @hidden='ü', time_zone='+03:00';
			CREATE PROCEDURE shop.counts(OUT n INT) SELECT 5, 6 INTO n, @known`)
	}
	for name, tt := range map[string]struct{ account, script, want, closed string }{
		"hidden variables":       {"probe", "CALL assigns()|switch|SELECT CONCAT(@hidden,@@time_zone)", "ü+03:00", ""},
		"role":                   {"probe", "SET ROLE clerk|CALL assigns()|switch|SELECT CURRENT_ROLE()", "`clerk`@`%`", ""},
		"role by dynamic SQL":    {"probe", "EXECUTE IMMEDIATE 'SET ROLE clerk'|switch|SELECT CURRENT_ROLE()", "`clerk`@`%`", ""},
		"collation":              {"probe", "SET NAMES utf8mb4 COLLATE utf8mb4_0900_as_cs|CALL assigns()|switch|SELECT @@collation_connection", "utf8mb4_0900_as_cs", ""},
		"id":                     {"probe", "INSERT ids VALUES (NULL)|INSERT ids VALUES (7)|switch|SELECT LAST_INSERT_ID()", "70000", ""},
		"automatic GTIDs":        {"probe", "SET ROLE clerk|SET gtid_next='AUTOMATIC'|CALL assigns()|switch|SELECT @@gtid_next", "AUTOMATIC", ""},
		"unlisted, but known":    {"repl", "SET @known=1|CALL counts(@n)|switch|SELECT CONCAT(@n,@known)", "56", ""},
		"unlisted, and hidden":   {"repl", "CALL assigns()|switch|SELECT 1", "", "user_variables_by_thread"},
		"unlisted, and not read": {"repl", "CALL counts(@n)|switch|SELECT @known", "", "@`known`"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProxy(t, a.addr)
			p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main"})
			p.dir.setGroup(Group{Name: "main", Gate: p.gate, Flavor: api.FlavorMySQL, User: tt.account, Password: tt.account})
			c, _ := logInWith(t, p.addr, func(p *backend.Login) { p.Database = "shop" })
			got := c.play(strings.Split(tt.script, "|"), func(step string) { p.event(t, step, a, b) })
			sameOrClosed(t, got, rawResult{rows: [][]byte{append([]byte{byte(len(tt.want))}, tt.want...)}}, tt.closed)
		})
	}
}

// TestMySQLLoginWithAColdCache: after a start or FLUSH PRIVILEGES, caching_sha2_password wants the password itself.
func TestMySQLLoginWithAColdCache(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	for name, toServer := range map[string]*tls.Config{"RSA": nil, "TLS": {RootCAs: serverCA}} {
		p := newProxy(t, a.addr)
		p.dir.setGroup(Group{Name: "main", Gate: p.gate, Flavor: api.FlavorMySQL, TLS: toServer})
		a.exec(t, "FLUSH LOCAL PRIVILEGES")
		if got := one(t, p.conn(t), "SELECT CURRENT_USER()"); got != "app@%" {
			t.Errorf("%s: logged in as %s", name, got)
		}
	}
	a.exec(t, "FLUSH LOCAL PRIVILEGES")
	if err := (Dialer{TLS: &tls.Config{}}).Probe(t.Context(), a.addr, testUser, testPassword); !errors.Is(err, backend.ErrUntrusted) {
		t.Errorf("a server without a known CA: %v", err)
	}
	err := Probe(t.Context(), a.addr, testUser, "guess")
	if e, refused := errors.AsType[*packet.Error](err); !refused || e.Code != packet.CodeAccessDenied {
		t.Errorf("a wrong password: %v", err)
	}
}
