package mysql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/grants"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Grant is one privilege on one object, both as SHOW GRANTS writes them.
type Grant struct{ Privilege, On string }

// Grants are an account's privileges, with those of its default role. nil means unknown.
type Grants map[Grant]bool

const (
	maxGrantLines = 10_000
	maxGrantLine  = 1 << 20 // bytes

	codePasswordExpired = 1820 // ER_MUST_CHANGE_PASSWORD
)

// revoked precedes the privilege of a partial revoke, with which MySQL takes one database out of a global privilege.
const revoked = "REVOKE "

// askGrants runs SHOW GRANTS. Only an expired password is an error, because such an account logs in and may run nothing.
func askGrants(l *link.Link, granted func(Grants)) error {
	if err := l.Write(packet.AppendQuery(nil, 0, "SHOW GRANTS")); err != nil {
		return err
	}
	held := Grants{}
	for i := range maxGrantLines { // the number of columns, the column and the end of the columns come before the rows
		payload, _, err := l.ReadPayload(maxGrantLine)
		switch {
		case err != nil:
			return err
		case len(payload) == 0:
			return fmt.Errorf("%w: an empty packet in the answer to a query", packet.ErrMalformed)
		case payload[0] == packet.HeadERR:
			if e, err := packet.ParseERR(payload); err == nil && e.Code == codePasswordExpired {
				return e
			}
			return nil
		case i == 0 && payload[0] != 1: // no answer of one column
			return nil
		case i < 3:
		case payload[0] == packet.HeadEOF:
			granted(held)
			return nil
		default:
			for _, line := range packet.SplitRow(payload) {
				held.add(string(line))
			}
		}
	}
	return nil
}

// withheld stands for the READ_ONLY ADMIN that an administrator gets back when its MariaDB replica is promoted. Until then
// SHOW GRANTS spells ALL PRIVILEGES as a list.
var withheld = Grant{"ROLE", accounts.RepairRole}

func (g Grants) add(line string) {
	if grants.Role(line) == sqlquote.Name(accounts.RepairRole) {
		g[withheld] = true
	}
	for _, one := range grants.Read(line) {
		if one.Revoked {
			one.Privilege = revoked + one.Privilege
		}
		g[Grant{one.Privilege, one.On}] = true
	}
}

// Lack lists, sorted, what other has and g has not. A privilege on a wider object counts. Nothing is lacking if g is unknown.
func (g Grants) Lack(other Grants) (lacks []string) {
	if g == nil {
		return nil
	}
	for want := range other {
		returns := want == Grant{"READ_ONLY ADMIN", "*.*"} || want == Grant{"ALL PRIVILEGES", "*.*"} && g[Grant{"SUPER", "*.*"}]
		if want == withheld || g[withheld] && returns {
			continue
		}
		whole, _, _ := strings.Cut(want.Privilege, " (") // without its columns
		database := sqlquote.Name(grants.Grant{On: want.On}.Database()) + ".*"
		wider := []string{want.On, database, "*.*"}
		if g[Grant{revoked + whole, database}] {
			wider = wider[:2]
		}
		if !strings.HasPrefix(whole, revoked) && !slices.ContainsFunc(wider, func(on string) bool {
			return g[Grant{want.Privilege, on}] || g[Grant{whole, on}] || g[Grant{"ALL PRIVILEGES", on}]
		}) {
			lacks = append(lacks, fmt.Sprintf("%s ON %.200s", whole, want.On))
		}
	}
	for limit := range g {
		if p, partial := strings.CutPrefix(limit.Privilege, revoked); partial && other[Grant{p, "*.*"}] && !other[limit] {
			lacks = append(lacks, fmt.Sprintf("%s ON %.200s", p, limit.On))
		}
	}
	slices.Sort(lacks)
	return lacks
}
