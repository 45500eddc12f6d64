package sqlcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/transport/grants"
	"github.com/zerokeeper/zero/transport/site"
)

// notSystem follows a database's name as bytes, because an application may have a database Sys.
const notSystem = " NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'ndbinfo')"

// needed are the global privileges without which the source hides objects or waiting statements, and reports no error.
var needed = []string{"SELECT", "SHOW VIEW", "TRIGGER", "EVENT", "PROCESS"}

// Plan describes a source that can be copied. The sizes are the source's estimates.
type Plan struct {
	RowBytes, DiskBytes int64

	source  site.Source
	options map[string]string
}

// Examine refuses a source that cannot be copied completely to a server of that flavor and with those options.
func Examine(ctx context.Context, source site.Source, mysql bool, options map[string]string) (p Plan, _ error) {
	s, err := open(ctx, source)
	if err != nil {
		return p, err
	}
	defer s.End()
	if s.mysql != mysql {
		return p, fmt.Errorf("the source runs %s, and this server does not: set up this site with %[1]s", s.pick("MariaDB", "MySQL"))
	}
	lines, err := s.list(ctx, "SHOW GRANTS")
	if err != nil {
		return p, err
	}
	if err := errors.Join(checkGrants(source.User, lines), s.checkOptions(ctx, options), s.checkEngines(ctx)); err != nil {
		return p, err
	}
	sizes, err := s.query(ctx, "SELECT IFNULL(SUM(data_length), 0) AS data, IFNULL(SUM(data_length + index_length), 0) AS disk "+
		"FROM information_schema.tables WHERE BINARY table_schema"+notSystem)
	p = Plan{source: source, options: options}
	for _, row := range sizes { // without an estimate, the load still watches the free space
		p.RowBytes, _ = strconv.ParseInt(row["data"], 10, 64)
		p.DiskBytes, _ = strconv.ParseInt(row["disk"], 10, 64)
	}
	return p, err
}

// CheckAccount refuses an account that cannot see all of its source.
func CheckAccount(ctx context.Context, source site.Source) error {
	s, err := open(ctx, source)
	if err != nil {
		return err
	}
	defer s.End()
	lines, err := s.list(ctx, "SHOW GRANTS")
	return cmp.Or(err, checkGrants(source.User, lines))
}

// checkGrants reads the lines of SHOW GRANTS, which include those of the session's roles.
func checkGrants(user string, lines []string) error {
	held := slices.DeleteFunc(grants.Read(lines...), func(g grants.Grant) bool { return g.Database() == "mysql" || g.Database() == "sys" })
	for _, g := range held {
		if g.Revoked && (g.Privilege == "ALL PRIVILEGES" || slices.Contains(needed, g.Privilege)) {
			return fmt.Errorf("a partial revoke hides parts of the database %s from %s: at the source, grant it SELECT, SHOW VIEW, TRIGGER, EVENT there", g.Database(), user)
		}
	}
	if lacks := slices.DeleteFunc(slices.Clone(needed), held.Everywhere); len(lacks) > 0 {
		return fmt.Errorf("%s cannot see all that a dump needs: at the source, grant it %s ON *.*", user, strings.Join(lacks, ", "))
	}
	return nil
}

// checkOptions compares the settings that decide what names and grants mean, and demands a position.
func (s session) checkOptions(ctx context.Context, own map[string]string) error {
	rows, err := s.query(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('lower_case_table_names', 'partial_revokes', 'log_bin', 'gtid_mode')")
	for _, row := range rows {
		switch name, value := row["Variable_name"], row["Value"]; {
		case name == "log_bin" || name == "gtid_mode":
			if value != "ON" {
				return fmt.Errorf("%s is %s at the source, so a copy would have no position: turn it on", name, value)
			}
		case value != own[name]:
			return fmt.Errorf("%s is %s at the source and %s here: give this site's servers the source's value", name, value, own[name])
		}
	}
	return err
}

// checkEngines refuses tables that are in no snapshot. Reading one would also block its writers.
func (s session) checkEngines(ctx context.Context) error {
	tables, err := s.list(ctx, "SELECT CONCAT(table_schema, '.', table_name, ' (', IFNULL(engine, 'unreadable'), ')') FROM information_schema.tables "+
		"WHERE table_type NOT IN ('VIEW', 'SEQUENCE', 'TEMPORARY') AND IFNULL(engine, '') NOT IN ('InnoDB', 'BLACKHOLE') AND BINARY table_schema"+notSystem+" ORDER BY 1")
	if len(tables) > 0 {
		return fmt.Errorf("a dump has no consistent rows of %s: at the source, run ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DYNAMIC", omittedtables.List(tables))
	}
	return err
}
