package trust

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// barPrefix begins an entry of Roster.Revoked that stands for a name: "name:DIGEST:N". The name is barred while its highest N is odd.
// Entries are only added, so merging an old roster undoes neither a bar nor its end. Older programs store and return them like keys.
const barPrefix = "name:"

func nameDigest(id api.Identity) string {
	return digest([]byte(id.Role + "\x00" + id.Name + "\x00" + id.Cluster))[:32]
}

func barEntry(name string, n int) string { return fmt.Sprintf("%s%s:%d", barPrefix, name, n) }

// barCounts returns the highest N of each name's digest.
func barCounts(revoked []string) map[string]int {
	counts := map[string]int{}
	for _, entry := range revoked {
		if rest, ok := strings.CutPrefix(entry, barPrefix); ok {
			name, number, _ := strings.Cut(rest, ":")
			if n, err := strconv.Atoi(number); err == nil {
				counts[name] = max(counts[name], n)
			}
		}
	}
	return counts
}

// IsBar reports whether an entry of Roster.Revoked stands for a name, and not for a key.
func IsBar(entry string) bool { return strings.HasPrefix(entry, barPrefix) }

// NextBar reports whether the entries of Roster.Revoked bar a role, name and cluster. It returns the entry that would reverse that.
func NextBar(revoked []string, id api.Identity) (entry string, barred bool) {
	name := nameDigest(id)
	n := barCounts(revoked)[name]
	return barEntry(name, n+1), n%2 == 1
}

// Bars returns the entries of Roster.Revoked that bar a name now, in no order.
func Bars(revoked []string) (entries []string) {
	for name, n := range barCounts(revoked) {
		if n%2 == 1 {
			entries = append(entries, barEntry(name, n))
		}
	}
	return entries
}
