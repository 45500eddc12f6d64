package core

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Flavor is the family of a database server.
type Flavor string

// The flavors. Percona Server counts as MySQL.
const (
	MariaDB Flavor = "mariadb"
	MySQL   Flavor = "mysql"
)

// Version is a server's version.
type Version struct {
	Flavor              Flavor
	Major, Minor, Patch int
}

// ParseVersion reads @@version, such as 10.11.19-MariaDB-log, 8.0.36 or Percona's 8.0.36-28.1.
func ParseVersion(s string) (Version, error) {
	v := Version{Flavor: flavorOf(s)}
	number, _, _ := strings.Cut(s, "-")
	parts := strings.Split(number, ".")
	if len(parts) != 3 {
		return Version{}, fmt.Errorf("%w: version %q", ErrUnsupported, Clip(s))
	}
	for i, into := range []*int{&v.Major, &v.Minor, &v.Patch} {
		n, err := strconv.ParseUint(parts[i], 10, 16)
		if err != nil {
			return Version{}, fmt.Errorf("%w: version %q", ErrUnsupported, Clip(s))
		}
		*into = int(n)
	}
	return v, nil
}

func flavorOf(version string) Flavor {
	if strings.Contains(strings.ToLower(version), "mariadb") {
		return MariaDB
	}
	return MySQL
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
	supported, least := v.Flavor == MariaDB && v.AtLeast(10, 6), "MariaDB 10.6"
	if v.Flavor == MySQL {
		supported, least = v.AtLeast(8, 1) || v.AtLeast(8, 0) && v.Patch >= 33, "MySQL 8.0.33"
	}
	if !supported {
		return fmt.Errorf("%w: %s.%d: %s or later is needed", ErrUnsupported, v.Series(), v.Patch, least)
	}
	return nil
}

// Flavor returns the flavor of the server that last greeted, or "" if none has. It does no I/O.
func (s *Server) Flavor() Flavor {
	version := s.version.Load()
	if version == nil {
		return ""
	}
	return flavorOf(*version)
}

// Greeted returns the version of the server that last greeted. It is false if none has, or if the version is unreadable.
func (s *Server) Greeted() (Version, bool) {
	version := s.version.Load()
	if version == nil {
		return Version{}, false
	}
	v, err := ParseVersion(*version)
	return v, err == nil
}

// Unsupported returns an error that wraps ErrUnsupported if zero does not drive the server that last greeted. A greeting
// precedes every connection's first statement, so the check costs no query. It also holds for a server that hangs since.
func (s *Server) Unsupported() error {
	version := s.version.Load()
	if version == nil {
		return nil
	}
	v, err := ParseVersion(*version)
	if err != nil {
		return err
	}
	return cmp.Or(v.Supported(), s.group.refusal(v))
}

// Version asks the server for its version.
func (c *Session) Version(ctx context.Context) (Version, error) {
	s, err := c.Value(ctx, "read version", "SELECT @@global.version")
	if err != nil {
		return Version{}, err
	}
	return ParseVersion(s)
}

// Supported asks the server for its version, and refuses an unsupported one.
func (c *Session) Supported(ctx context.Context) error {
	v, err := c.Version(ctx)
	if err != nil {
		return err
	}
	return v.Supported()
}
