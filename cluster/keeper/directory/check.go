package directory

import (
	"bytes"
	"crypto/sha256"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

const (
	maxName  = 256 // bytes of the name of a service, a field or a node
	maxLabel = 64  // bytes of a text that a tunnel client chooses
	day      = 24 * time.Hour
)

var (
	idPattern       = regexp.MustCompile(`^[\w.-]{1,64}$`)
	hostPattern     = regexp.MustCompile(`^(\w[\w-]{0,62}\.)*\w[\w-]{0,62}\.?$`)
	portNamePattern = regexp.MustCompile(`^[A-Za-z][\w-]{0,31}$`)
	// numberPattern matches a host whose last label is a number. Resolvers disagree about 127.1 and 0x7f000001.
	numberPattern = regexp.MustCompile(`(?i)(^|\.)(\d+|0x[\da-f]*)\.?$`)
)

func bad(format string, args ...any) error { return api.Errorf(api.BadRequest, format, args...) }

func checkID(what, id string) error {
	if !idPattern.MatchString(id) {
		return bad("%s %.80q: want 1 to 64 letters, digits, dots, hyphens or underscores", what, id)
	}
	return nil
}

// checkOptionalID is checkID for an id that may be empty.
func checkOptionalID(what, id string) error {
	if id == "" {
		return nil
	}
	return checkID(what, id)
}

func checkName(what, name string) error {
	if name == "" || len(name) > maxName || name != strings.TrimSpace(printable(name)) {
		return bad("%s %.80q: want 1 to %d bytes of printable text, without spaces at the ends", what, name, maxName)
	}
	return nil
}

func checkDigest(what string, digest []byte) error {
	switch {
	case len(digest) != sha256.Size:
		return bad("the digest of the %s has %d bytes: want a SHA-256", what, len(digest))
	case bytes.Equal(digest, api.Digest("")):
		return bad("the %s is empty", what)
	}
	return nil
}

func checkMillis(what string, ms int64, most time.Duration) error {
	if ms < 0 || ms > most.Milliseconds() {
		return bad("%s of %d ms: want 0 to %d days", what, ms, most/day)
	}
	return nil
}

func isHostName(host string) bool {
	return len(host) <= 253 && hostPattern.MatchString(host) && !numberPattern.MatchString(host)
}

// checkTarget checks only the spelling. The process that dials checks the resolved address.
func checkTarget(what, host, port string) error {
	if ip, err := netip.ParseAddr(host); !isHostName(host) && (err != nil || checkOptionalID("zone", ip.Zone()) != nil) {
		return bad("%s: host %.80q: want an IP address or an ASCII host name", what, host)
	}
	if n, err := strconv.ParseUint(port, 10, 16); (err != nil || n == 0 || len(port) > 5) && !portNamePattern.MatchString(port) {
		return bad("%s: port %.80q: want 1 to 65535, or a name such as http", what, port)
	}
	return nil
}

func checkAddress(what, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return bad("%s %.80q: want host:port, with an IPv6 address in brackets", what, address)
	}
	return checkTarget(what, host, port)
}

// label shortens a text that a tunnel client has chosen, and makes it safe for an operator's terminal.
func label(text string) string {
	return printable(clip.Valid(text, maxLabel))
}

func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, text)
}
