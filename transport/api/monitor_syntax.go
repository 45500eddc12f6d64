package api

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Enum maps names to Zabbix's numbers.
type Enum map[string]int

// The names that monitoring objects use. No step runs a script.
var (
	MonitorItemTypes    = Enum{"agent": 0, "trapper": 2, "simple": 3, "internal": 5, "active": 7}
	MonitorValueTypes   = Enum{"float": 0, "char": 1, "log": 2, "unsigned": 3, "text": 4}
	MonitorCheckTypes   = Enum{"ssh": 0, "http": 4, "tcp": 8, "agent": 9, "icmp": 12, "https": 14}
	MonitorStepTypes    = Enum{"multiplier": 1, "trim": 4, "regex": 5, "change": 9, "rate": 10, "xpath": 11, "jsonpath": 12, "discard-unchanged": 19}
	MonitorAvailability = Enum{"unknown": 0, "available": 1, "unavailable": 2}
)

// stepParams is the number of parameters of the steps that have any.
var stepParams = map[string]int{"multiplier": 1, "trim": 1, "regex": 2, "xpath": 1, "jsonpath": 1}

// Name returns the name of a number, or the number itself.
func (e Enum) Name(n int) string {
	for name, number := range e {
		if number == n {
			return name
		}
	}
	return strconv.Itoa(n)
}

// String lists the names.
func (e Enum) String() string { return strings.Join(slices.Sorted(maps.Keys(e)), ", ") }

func (e Enum) check(what, name string) error {
	_, ok := e[name]
	return require(ok, "no %s %.40q: want one of %s", what, name, e)
}

func require(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// invalid returns the first problem of an object as a BadRequest, or nil.
func invalid(kind, name string, problems ...error) error {
	if err := cmp.Or(problems...); err != nil {
		return Errorf(BadRequest, "%s %.200q: %v", kind, name, err)
	}
	return nil
}

// monitorNameLetters are the characters of Zabbix's host and proxy names.
const monitorNameLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._- "

// keyParam is a quoted or plain parameter of an item key. keyMember may also be an array of parameters.
const (
	keyParam  = ` *("(\\"|[^"])*" *|[^ "\[,\]][^,\]]*)?`
	keyMember = `(` + keyParam + `| *\[` + keyParam + `(,` + keyParam + `)*\] *)`
)

var (
	itemKeySyntax = regexp.MustCompile(`^[\w.-]+(\[` + keyMember + `(,` + keyMember + `)*\])?$`)
	macroSyntax   = regexp.MustCompile(`^\{\$[A-Z0-9_.]+\}$`)
	wordSyntax    = regexp.MustCompile(`^\w[\w.-]*$`)
)

func checkName(what, name string) error {
	return require(name != "" && len(name) <= 128 && strings.Trim(name, monitorNameLetters) == "" && name == strings.TrimSpace(name),
		"the %s needs 1 to 128 letters, digits, dots, dashes, underscores or inner spaces", what)
}

// checkProxyName also takes "#", because the examples of the protocol's manual call a proxy "Proxy #12".
func checkProxyName(what, name string) error {
	return checkName(what, strings.ReplaceAll(name, "#", "_"))
}

func checkLine(what, text string, most int) error {
	return require(len(text) <= most && utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl), "the %s must be one line of at most %d bytes", what, most)
}

func checkItemKey(key string) error {
	if err := checkLine("key", key, 2048); err != nil {
		return err
	}
	return require(itemKeySyntax.MatchString(key), "want a key such as agent.ping or vfs.fs.size[/,free]")
}

// checkSecret does not quote the name, because an operator may have given the secret itself.
func checkSecret(name string) error {
	return require(name == "" || len(name) <= 128 && wordSyntax.MatchString(name), "a secret is the plain name of a file in the keepers' --monitor-secrets-dir")
}

// fillSeconds gives an interval its default, and checks it.
func fillSeconds(what string, s *int, preset, most int) error {
	*s = cmp.Or(*s, preset)
	return require(*s >= 1 && *s <= most, "the %s is %d s: want 1 to %d s", what, *s, most)
}

// fillAddress adds the default port to an address that is not empty, and checks the address.
func fillAddress(address *string, preset string) error {
	if *address == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(*address)
	if err != nil {
		host, port = strings.Trim(*address, "[]"), preset
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 || len(host) > 253 || net.ParseIP(host) == nil && !wordSyntax.MatchString(host) {
		return fmt.Errorf("address %.80q: want host or host:port", *address)
	}
	*address = net.JoinHostPort(host, port)
	return nil
}

// fillAllow rewrites an allow-list as CIDR prefixes. An empty list that is needed becomes loopback.
func fillAllow(list *[]string, needed bool) error {
	if len(*list) == 0 && needed {
		*list = []string{"127.0.0.0/8", "::1/128"}
	}
	var prefixes []string
	for _, entry := range *list {
		entry = strings.TrimSpace(entry)
		prefix, err := netip.ParsePrefix(entry)
		if ip, notIP := netip.ParseAddr(entry); notIP == nil {
			prefix, err = ip.Unmap().Prefix(ip.Unmap().BitLen())
		}
		if err != nil {
			return fmt.Errorf("allow %.80q: want an IP address or a prefix such as 10.0.0.0/24", entry)
		}
		prefixes = append(prefixes, prefix.Masked().String())
	}
	*list = prefixes
	return require(len(prefixes) <= 32, "the allow-list has more than 32 entries")
}

// span returns how many numbers N or N-M covers, or 0 for other text.
func span(text string, bits int) uint64 {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	low, errLow := strconv.ParseUint(from, 10, bits)
	high, errHigh := strconv.ParseUint(to, 10, bits)
	if errLow != nil || errHigh != nil || high < low {
		return 0
	}
	return high - low + 1
}

func checkPorts(ports string) error {
	bad := slices.ContainsFunc(strings.Split(ports, ","), func(p string) bool { return span(p, 16) == 0 })
	return require(!bad && len(ports) <= 255, "ports %.80q: want a list such as 22,3306-3310", ports)
}

// checkRange checks the addresses of a discovery rule. A proxy skips a part with more than 65,536 addresses.
func checkRange(text string) error {
	for part := range strings.SplitSeq(text, ",") {
		var size uint64
		if prefix, err := netip.ParsePrefix(part); err == nil {
			if free := prefix.Addr().BitLen() - prefix.Bits(); free >= 2 || prefix.Addr().Is6() {
				size = 1 << free
			}
		} else if o := strings.Split(part, "."); len(o) == 4 {
			size = span(o[0], 8) * span(o[1], 8) * span(o[2], 8) * span(o[3], 8)
		} else if net.ParseIP(part) != nil {
			size = 1
		}
		if size == 0 || size > 1<<16 {
			return errors.New("want a range such as 10.0.0.1-20,10.0.1.0/24, with masks from /16 to /30 and at most 65,536 addresses in each part")
		}
	}
	return checkLine("range", text, 2048)
}
