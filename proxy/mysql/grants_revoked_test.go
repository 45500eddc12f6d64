package mysql

import (
	"strings"
	"testing"
)

func TestPartialRevokesCount(t *testing.T) {
	const global, limit, local = "GRANT SELECT,INSERT ON *.* TO `a`@`%`", "REVOKE INSERT ON `shop`.* FROM `a`@`%`", "GRANT INSERT ON `shop`.`t` TO `a`@`%`"
	of := func(lines ...string) Grants {
		g := Grants{}
		for _, line := range lines {
			g.add(line)
		}
		return g
	}
	for i, c := range []struct {
		replica, primary Grants
		want             string
	}{
		{of(global, limit), of(global), "INSERT ON `shop`.*"},
		{of(global, limit), of(local), "INSERT ON `shop`.`t`"},
		{of(global, limit), of(global, limit), ""},
		{of(global), of(global, limit), ""},
	} {
		if got := strings.Join(c.replica.Lack(c.primary), ", "); got != c.want {
			t.Errorf("case %d lacks %q, want %q", i, got, c.want)
		}
	}
}
