package tuning

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/literal"
)

const (
	// Auto sizes the buffer pool by the host: half of the memory beyond 1.5 GiB, and at least 128 MiB. The rest is for the
	// server's sessions, zero's daemons and a restore test.
	Auto = "auto"
	// Default stands for no value of the group's. It is never stored.
	Default = "default"
)

const (
	chunk     = 128 << 20 // the default of innodb_buffer_pool_chunk_size
	reserved  = 1536 << 20
	mostShare = 90 // percent of the memory for one buffer
	maxValue  = 2048
)

var (
	wholeNumber = regexp.MustCompile(`^\d{1,20}[KMGTkmgt]?$`) // as option files write it
	decimal     = regexp.MustCompile(`^\d{1,10}(\.\d{1,6})?$`)
	share       = regexp.MustCompile(`^(\d{1,3})%$`)
	wordList    = regexp.MustCompile(`^(\w[\w,=-]*)?$`)
	addressList = regexp.MustCompile(`^[0-9a-f.:,]*$`)
	zone        = regexp.MustCompile(`^([+-]\d\d?:\d\d|[A-Za-z][\w/+-]*)$`)
)

// Number reads a whole number, or a size such as 64M, 1.5G or 4GiB.
func Number(value string) (n uint64, ok bool) {
	if n, err := literal.Uint(value); err == nil { // many variables have 2^64-1 for no limit
		return n, true
	}
	size, err := literal.Size(value)
	return uint64(size), err == nil
}

func switchOf(value string) string {
	if on, err := literal.Bool(value); err == nil && on || value == "1" || strings.EqualFold(value, "on") {
		return "ON"
	} else if err == nil || value == "0" || strings.EqualFold(value, "off") {
		return "OFF"
	}
	return ""
}

// Check refuses what is wrong on every host.
func Check(flavor, name, value string) error {
	_, err := Resolve(flavor, name, value, math.MaxInt64)
	return cmp.Or(Allowed(flavor, name), err)
}

// Resolve checks a setting, and returns its value for a server that may use so many bytes of memory.
func Resolve(flavor, name, value string, bytes int64) (string, error) {
	if err := Allowed(flavor, name); err != nil && name != ProxyHosts {
		return "", err
	}
	plain, want := spell(name, value, uint64(bytes))
	if want != "" {
		return "", fmt.Errorf("%s is %.64q; it must be %s", name, value, want)
	}
	n, _ := strconv.ParseFloat(plain, 64) // only numbers have floors
	if floor, has := floors[name]; has && n < floor.least && (n > 0 || !floor.off) {
		least := strings.TrimSpace(Short(name, fmt.Sprint(int64(floor.least))) + " " + timeUnit(name))
		return "", fmt.Errorf("%s is %s; zero's own sessions, replicas and backups need at least %s", name, value, least)
	}
	return plain, nil
}

// spell returns a value as servers read it, or else what it must be.
func spell(name, value string, bytes uint64) (plain, want string) {
	valid := false
	switch table[name].kind {
	case memory:
		return spellMemory(name, value, bytes)
	case number:
		n, ok := Number(value)
		plain, valid, want = fmt.Sprint(n), ok, "a whole number, such as 500 or 64M"
		if unit := timeUnit(name); unit != "" {
			valid, want = ok && wholeNumber.MatchString(value), "a whole number of "+unit
		}
	case fraction:
		plain, valid, want = value, decimal.MatchString(value), "a number, such as 10 or 7.5"
	case boolean:
		plain, valid, want = switchOf(value), switchOf(value) != "", "ON or OFF"
	case words:
		plain, valid, want = value, wordList.MatchString(value), "words with commas between them, without spaces or quotes"
	}
	switch {
	case len(value) > maxValue:
		return "", fmt.Sprint("at most ", maxValue, " bytes long")
	case strings.EqualFold(value, Default):
		return "", "left out for the server's own value"
	case name == "time_zone":
		valid, want = zone.MatchString(value), "SYSTEM, an offset such as +02:00, or a name such as Europe/Paris"
	case name == ProxyHosts:
		valid, want = addressList.MatchString(value), "IP addresses with commas between them"
	case name == "thread_handling": // no-threads serves one connection
		valid, want = value == "one-thread-per-connection" || value == "pool-of-threads", "one-thread-per-connection or pool-of-threads"
	}
	if !valid {
		return "", want
	}
	return plain, ""
}

func spellMemory(name, value string, bytes uint64) (plain, want string) {
	n, ok := Number(value)
	switch percent := share.FindStringSubmatch(value); {
	case value == Auto && name == BufferPool:
		n = max(chunk, roundDown((max(bytes, reserved)-reserved)/2))
	case percent != nil:
		parts, _ := Number(percent[1])
		if parts < 1 || parts > mostShare {
			return "", fmt.Sprintf("1%% to %d%%", mostShare)
		}
		n = roundDown((bytes >> 20 * parts / 100) << 20)
	case !ok:
		return "", "a size such as 1536M, 1.5G or 4GiB, or a percentage"
	case n > bytes/100*mostShare:
		return "", fmt.Sprintf("at most %d%% of the host's memory, which is %dM", mostShare, bytes>>20)
	}
	return fmt.Sprint(n), ""
}

// roundDown also keeps a value the same when the kernel reports a few pages more after a boot.
func roundDown(bytes uint64) uint64 {
	if bytes < chunk {
		return bytes >> 20 << 20
	}
	return bytes / chunk * chunk
}

// Short spells a server's value as a person would: 512M, or 0.5.
func Short(name, value string) string {
	n, whole := Number(value)
	switch {
	case table[name].kind == fraction && strings.Contains(value, "."):
		return strings.TrimSuffix(strings.TrimRight(value, "0"), ".")
	case !whole || n == 0 || timeUnit(name) != "":
	case n%(1<<30) == 0:
		return fmt.Sprint(n>>30, "G")
	case n%(1<<20) == 0:
		return fmt.Sprint(n>>20, "M")
	}
	return value
}

// Same reports whether two spellings mean one value.
func Same(name, a, b string) bool { return normal(name, a) == normal(name, b) }

func normal(name, value string) string {
	if n, whole := Number(value); whole && table[name].kind != boolean {
		return fmt.Sprint(n)
	}
	if table[name].kind == boolean {
		return switchOf(value)
	}
	list := strings.Split(strings.ReplaceAll(strings.ToLower(Short(name, value)), "utf8mb3", "utf8"), ",")
	list = slices.DeleteFunc(list, func(word string) bool { return strings.HasSuffix(word, "=off") }) // MariaDB's help leaves them out
	slices.Sort(list)
	return strings.Join(list, ",")
}

// Pairs returns each setting as name=value, sorted.
func Pairs(values map[string]string) (pairs []string) {
	for name, value := range values {
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return pairs
}
