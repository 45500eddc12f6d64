package mysql

import (
	"strings"
	"testing"
)

func TestGrantsLack(t *testing.T) {
	parse := func(lines string) Grants {
		g := Grants{}
		for line := range strings.SplitSeq(lines, ";") {
			g.add("GRANT " + line + " TO `app`@`%` IDENTIFIED BY PASSWORD '*0'")
		}
		return g
	}
	for _, test := range [][3]string{ // on the primary, on the replica, and what that lacks
		{"USAGE ON *.*", "SELECT ON *.*", ""},
		{"ALL PRIVILEGES ON *.*", "`zero_repair`;SELECT, SUPER ON *.*", ""},
		{"ALL PRIVILEGES ON *.*", "SELECT, SUPER ON *.*", "ALL PRIVILEGES ON *.*"},
		{"`zero_repair`;INSERT, READ_ONLY ADMIN ON *.*", "`zero_repair`;SELECT ON *.*", "INSERT ON *.*"},
		{"SELECT, INSERT ON `shop`.*", "SELECT ON `shop`.*", "INSERT ON `shop`.*"},
		{"ALL PRIVILEGES ON `shop`.*", "SELECT, UPDATE ON `shop`.*", "ALL PRIVILEGES ON `shop`.*"},
		{"SELECT, LOCK TABLES ON `shop`.*", `SELECT, LOCK TABLES ON "shop".*`, ""},
		{"SELECT (`a`, `B`), INSERT ON `shop`.`t`", "SELECT ON `shop`.*;INSERT ON *.*", ""},
		{"SELECT (`a`, `B`), INSERT ON `shop`.`t`", "SELECT (`a`), INSERT ON `shop`.`t`", "SELECT ON `shop`.`t`"},
		{"EXECUTE ON PROCEDURE `shop`.`p`", "ALL PRIVILEGES ON `shop`.*", ""},
		{"EXECUTE ON PROCEDURE `shop`.`p`", "ALL PRIVILEGES ON `other`.*", "EXECUTE ON PROCEDURE `shop`.`p`"},
	} {
		if got := strings.Join(parse(test[1]).Lack(parse(test[0])), ";"); got != test[2] {
			t.Errorf("%s, against %s: lacks %q, want %q", test[1], test[0], got, test[2])
		}
	}
}

func TestProbeGrants(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	var got Grants
	if err := (Dialer{Granted: func(g Grants) { got = g }}).Probe(t.Context(), a.addr, testUser, testPassword); err != nil || len(got) == 0 {
		t.Errorf("the grants are %v: %v", got, err)
	}
}

func FuzzGrants(f *testing.F) {
	f.Add("GRANT SELECT (`a`), INSERT ON `shop`.`t` TO `app`@`%`")
	f.Fuzz(func(t *testing.T, line string) {
		g := Grants{}
		g.add(line)
		if len(g.Lack(g)) > 0 {
			t.Errorf("%v lacks its own privileges", g)
		}
	})
}
