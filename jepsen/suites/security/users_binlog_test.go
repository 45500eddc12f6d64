package security

import (
	"net"
	"strings"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// readsBinlog: --read-binlog lets a user read a new transaction through a proxy, with the replica that the keepers name (R41).
func (s userSite) readsBinlog(primary *fleet.Maria) {
	host, port, err := net.SplitHostPort(s.Proxies[0].MySQL())
	must(s.t, err)
	password := s.password("user add cdc --database fed")
	reads := func(code int, text string) {
		r, err := s.Fleet.Run(s.t.Context(), s.Servers[0].Pick("mariadb-binlog", testkit.MySQLProgram("mysqlbinlog")),
			"--no-defaults", "-R", "-h"+host, "-P"+port, "-ucdc", "-p"+password, "--to-last-log", s.Servers[0].Pick("binlog.000001", ""))
		if err != nil || r.Code != code || !strings.Contains(r.Stdout+r.Stderr, text) {
			s.t.Errorf("the reader ends with %d, want %d and %q: %v %s", r.Code, code, text, err, r.Stderr)
		}
	}
	reads(1, "read_binlog")
	s.says(0, "may read the binary log", "", "user add cdc --read-binlog")
	reads(0, "CREATE DATABASE IF NOT EXISTS `fed`")
	granted, err := primary.Value(s.t.Context(), "SELECT COUNT(*) FROM mysql.db WHERE User = 'cdc' AND Db = 'zero_markers' AND Select_priv = 'Y'")
	if err != nil || granted != "1" {
		s.t.Errorf("the reader cannot look the markers' columns up: %v", err)
	}
}
