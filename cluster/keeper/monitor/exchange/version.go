package exchange

import (
	"fmt"
	"strconv"
	"strings"
)

// version is a release of Zabbix as 100*major + minor. It is 0 for a missing or unreadable version.
type version int

const (
	version42 version = 402 // the oldest proxy whose data a 6.0 server takes
	version44 version = 404 // agents get item ids
	version54 version = 504 // availability moves from hosts to interfaces
	version60 version = 600
	version70 version = 700 // configurations have revisions, and items have timeouts
)

func parseVersion(text string) version {
	first, rest, _ := strings.Cut(text, ".")
	second, _, _ := strings.Cut(rest, ".")
	major, err1 := strconv.ParseUint(first, 10, 6)
	minor, err2 := strconv.ParseUint(second, 10, 6)
	if err1 != nil || err2 != nil {
		return 0
	}
	return version(100*major + minor)
}

// configurable reports whether the keepers know the tables of a proxy.
func (v version) configurable() bool { return v == version54 || v == version60 || v == version70 }

// readable reports whether the keepers take a proxy's data.
func (v version) readable() bool { return version42 <= v && v <= version60 || v == version70 }

func (v version) refusal() error {
	return &refusal{
		info:  fmt.Sprintf("protocol version %v is not supported", v),
		cause: fmt.Sprintf("the proxy has version %v; the keepers serve 5.4, 6.0 and 7.0", v),
	}
}

func (v version) String() string { return fmt.Sprintf("%d.%d", int(v/100), int(v%100)) }
