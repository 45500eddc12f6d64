package mysql

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Flavor is the family of a database server.
type Flavor string

// The known flavors. Only MariaDB is supported.
const (
	MariaDB Flavor = "mariadb"
	MySQL   Flavor = "mysql"
)

// Version is a server's version.
type Version struct {
	Flavor              Flavor
	Major, Minor, Patch int
}

// ParseVersion reads @@version, such as 10.11.19-MariaDB-log or 8.0.36.
func ParseVersion(s string) (Version, error) {
	v := Version{Flavor: MySQL}
	if strings.Contains(strings.ToLower(s), "mariadb") {
		v.Flavor = MariaDB
	}
	number, _, _ := strings.Cut(s, "-")
	parts := strings.Split(number, ".")
	if len(parts) != 3 {
		return Version{}, fmt.Errorf("%w: version %q", ErrUnsupported, clip(s))
	}
	for i, into := range []*int{&v.Major, &v.Minor, &v.Patch} {
		n, err := strconv.ParseUint(parts[i], 10, 16)
		if err != nil {
			return Version{}, fmt.Errorf("%w: version %q", ErrUnsupported, clip(s))
		}
		*into = int(n)
	}
	return v, nil
}

// AtLeast reports whether v is that release or a later one.
func (v Version) AtLeast(major, minor int) bool {
	return v.Major > major || v.Major == major && v.Minor >= minor
}

// Series returns the flavor and major.minor. Servers of one series replicate safely.
func (v Version) Series() string {
	return fmt.Sprintf("%s %d.%d", v.Flavor, v.Major, v.Minor)
}

// Supported returns an error that wraps ErrUnsupported for a server that zero does not drive.
func (v Version) Supported() error {
	if v.Flavor != MariaDB || !v.AtLeast(10, 6) {
		return fmt.Errorf("%w: %s.%d: MariaDB 10.6 or later is needed", ErrUnsupported, v.Series(), v.Patch)
	}
	return nil
}

// superWrites reports whether SUPER alone bypasses read_only.
func (v Version) superWrites() bool { return !v.AtLeast(10, 11) }

// demotes reports whether CHANGE MASTER knows MASTER_DEMOTE_TO_SLAVE.
func (v Version) demotes() bool { return v.AtLeast(10, 10) }

// truncating holds each series' first release in which init_rpl_role=SLAVE rolls back a crashed primary's uncommitted
// transactions (MDEV-33465). Later series always do so; unlisted earlier series never do.
var truncating = map[string]int{"10.6": 19, "10.11": 9, "11.1": 6, "11.2": 5, "11.4": 3, "11.5": 2}

func (v Version) truncates() bool {
	first, known := truncating[fmt.Sprintf("%d.%d", v.Major, v.Minor)]
	return known && v.Patch >= first || v.AtLeast(11, 6)
}

// unsupported returns an error that wraps ErrUnsupported if zero does not drive the server that last greeted. A greeting
// precedes every connection's first statement, so the check costs no query. It also holds for a server that hangs since.
func (s *Server) unsupported() error {
	version := s.version.Load()
	if version == nil {
		return nil
	}
	v, err := ParseVersion(*version)
	if err != nil {
		return err
	}
	return v.Supported()
}

func (c *session) version(ctx context.Context) (Version, error) {
	s, err := c.value(ctx, "read version", "SELECT @@global.version")
	if err != nil {
		return Version{}, err
	}
	return ParseVersion(s)
}

func (c *session) supported(ctx context.Context) error {
	v, err := c.version(ctx)
	if err != nil {
		return err
	}
	return v.Supported()
}
