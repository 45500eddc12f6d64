package backups

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/search"
)

// found returns the kinds and the GTIDs of a search's matches.
func (s *scene) found(args ...string) (kinds string, gtids []string) {
	s.Helper()
	var result search.Result
	s.fromStorage(&result, "find", args...)
	var list []string
	for _, tx := range result.Transactions {
		gtids = append(gtids, tx.GTID)
		for _, c := range tx.Changes {
			list = append(list, c.Kind)
		}
	}
	return strings.Join(list, " "), gtids
}

// findsAccidents searches the archive of TestRestore, whose DROP follows a failover that lost a branch.
func (s *scene) findsAccidents(last, lost moment) {
	kinds, gtids := s.found("--table", "app.plain", "--kind", "create,alter,drop")
	s.must(expect(kinds == "create alter drop" && gtids[2] == last.gtid, "app.plain: %s at %s, want the drop at %s", kinds, gtids, last.gtid))
	kinds, _ = s.found("--table", "app.grüße")
	s.must(expect(kinds == "create alter insert update delete", "app.grüße: %s", kinds))
	kinds, _ = s.found("--table", "app.plain", "--table", "app.grüße", "--kind", "create")
	s.must(expect(kinds == "create create", "two tables: %s", kinds))
	restore := append([]string{"backup", "restore", group, "--scratch", s.TempDir(), "--table", "app.grüße", "--table", "app.plain"}, s.storageFlags("")...)
	both := s.zeroctl(append(restore, "--before-gtid", last.gtid)...)
	s.must(expect(both.Code == 0 && strings.Contains(both.Stdout, "TO `app`.`grüße`") && strings.Contains(both.Stdout, "TO `app`.`plain`"), "two tables: %+v", both))
	none := s.zeroctl(restore...)
	s.must(expect(none.Code == 3 && none.Stdout == "", "two tables, of which the second is dropped: %+v", none))
	s.refusesEarly("give --before-gtid "+last.gtid, "--table", "app.plain")
	s.refusesEarly("lacks it", "--table", "app.tally", "--table", "app.taly")
	_, gtids = s.found("--branch", lost.gtid, "--limit", "1")
	s.must(expect(fmt.Sprint(gtids) == "["+lost.gtid+"]", "the lost branch ends at %s, want %s", gtids, lost.gtid))
	s.Log(s.zeroctl(s.backupArgs("find", "-o", "table", "--limit", "30")...).Stdout)
}
