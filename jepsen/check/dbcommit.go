package check

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/transport/gtid"
)

// commit is the GTID of an acknowledged write, of either flavour.
type commit struct {
	stream string // within which the numbers rise: MariaDB's domain, or MySQL's UUID and tag
	writer string // MariaDB's server_id, or MySQL's server_uuid
	seq    uint64

	mariaDB GTID
	mysql   gtid.Set // empty on MariaDB
}

func parseCommit(text string) (commit, bool) {
	if g, err := ParseGTID(text); err == nil {
		return commit{stream: strconv.Itoa(int(g.Domain)), writer: strconv.Itoa(int(g.Server)), seq: g.Seq, mariaDB: g}, true
	}
	if set, err := gtid.Parse(text); err == nil && set.IsMySQL() && set.Count() == 1 {
		for r := range set.Ranges() {
			return commit{stream: r.UUID + ":" + r.Tag, writer: r.UUID, seq: r.First, mysql: set}, true
		}
	}
	return commit{}, false
}

// Writer returns the server_id in a GTID of MariaDB, or the server_uuid in one of MySQL. It returns "" for any other text.
func Writer(gtid string) string {
	c, _ := parseCommit(gtid)
	return c.writer
}

// SetState records a server's @@gtid_binlog_state, or on MySQL its @@gtid_executed.
func (f *DBFinal) SetState(text string) (err error) {
	if set, err := gtid.Parse(text); err == nil && set.IsMySQL() {
		f.Executed = set
		return nil
	}
	if f.State, err = ParseGTIDs(text); err != nil {
		return fmt.Errorf("the GTIDs of %s: %w", f.Name, err)
	}
	return nil
}

// alternations returns how often the writer must have changed. MySQL's GTIDs have no order across servers, so only real time shows a
// change: the result is the longest chain of writes in which each began after the answer to the one before, and has another writer.
func alternations(acked []DBWrite, commits []commit) (most int) {
	changes := make([]int, len(acked)) // in the longest chain that ends with a write
	longest := map[string]int{}        // by writer: the same, over all its writes that have returned
	inRealTime(acked, func(i int) {
		longest[commits[i].writer] = max(longest[commits[i].writer], changes[i])
	}, func(i int) {
		for writer, n := range longest {
			if writer != commits[i].writer {
				changes[i] = max(changes[i], n+1)
			}
		}
		most = max(most, changes[i])
	})
	return most
}

// inRealTime reports the beginning of each write, after the return of every write that returned earlier.
func inRealTime(writes []DBWrite, returned, began func(i int)) {
	byReturn := make([]int, len(writes))
	for i := range byReturn {
		byReturn[i] = i
	}
	byCall := slices.Clone(byReturn)
	slices.SortFunc(byReturn, func(a, b int) int { return cmp.Compare(writes[a].Return, writes[b].Return) })
	slices.SortFunc(byCall, func(a, b int) int { return cmp.Compare(writes[a].Call, writes[b].Call) })
	for _, i := range byCall {
		for ; len(byReturn) > 0 && writes[byReturn[0]].Return < writes[i].Call; byReturn = byReturn[1:] {
			returned(byReturn[0])
		}
		began(i)
	}
}
