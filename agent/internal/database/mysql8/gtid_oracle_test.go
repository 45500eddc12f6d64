package mysql8

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/gtid"
)

// randomSet writes a set as a person might: in any order and case, with overlaps, repeated UUIDs and line breaks.
func randomSet(r *rand.Rand, tags []string) string {
	uuids := []string{"3e11fa47-71ca-11e1-9e33-c80aa9429562", "3E11FA47-71CA-11E1-9E33-C80AA9429562", "00000000-0000-0000-0000-00000000000a", "ffffffff-0000-0000-0000-000000000001"}
	entries := make([]string, r.IntN(5))
	for i := range entries {
		entries[i] = uuids[r.IntN(len(uuids))]
		for range 1 + r.IntN(4) {
			if len(tags) > 0 && r.IntN(4) == 0 {
				entries[i] += ":" + tags[r.IntN(len(tags))]
			}
			first := []uint64{1, 1, 1, 1<<63 - 40}[r.IntN(4)] + r.Uint64N(20)
			entries[i] += fmt.Sprint(":", first)
			if r.IntN(3) > 0 {
				entries[i] += fmt.Sprint("-", first+r.Uint64N(12))
			}
		}
	}
	return strings.Join(entries, []string{",", ",\n"}[r.IntN(2)])
}

// The server's functions are the oracle for the arithmetic and the text of transport/gtid.
func TestMySQLAgreesOnGTIDSets(t *testing.T) {
	db := pool.Take(t).Servers[0].DB()
	var tags []string
	if _, err := db.ExecContext(t.Context(), "DO GTID_SUBSET('00000000-0000-0000-0000-00000000000a:tag:1', '')"); err == nil { // 8.0 has no tags
		tags = []string{"a", "A", "_b9", "tag"}
	}
	const question = "SELECT GTID_SUBTRACT(a, ''), GTID_SUBTRACT(a, b), GTID_SUBTRACT(CONCAT(a, ',', b), ''), GTID_SUBTRACT(a, GTID_SUBTRACT(a, b)), " +
		"IF(GTID_SUBSET(b, a), 'true', 'false') FROM (SELECT '%s' a, '%s' b) pair"
	r := rand.New(rand.NewPCG(8, 4))
	for range 1000 {
		x, y := randomSet(r, tags), randomSet(r, tags)
		a, err := gtid.Parse(x)
		succeed(t, err)
		b, err := gtid.Parse(y)
		succeed(t, err)
		var want [5]string
		succeed(t, db.QueryRowContext(t.Context(), fmt.Sprintf(question, x, y)).Scan(&want[0], &want[1], &want[2], &want[3], &want[4]))
		var ranges []gtid.Range
		for one := range a.Ranges() {
			ranges = append(ranges, one)
		}
		for i, got := range []any{gtid.MySQLOf(ranges...), a.Minus(b), a.Union(b), a.Intersect(b), a.Covers(b)} {
			if fmt.Sprint(got) != strings.ReplaceAll(want[i], "\n", "") {
				t.Fatalf("a = %q, b = %q: %s is %q, and the server says %q", x, y, []string{"a", "a - b", "the union", "the intersection", "a covers b"}[i], got, want[i])
			}
		}
	}
}
