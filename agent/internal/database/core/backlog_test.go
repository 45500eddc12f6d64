package core

import "testing"

func TestBacklogNamesTheSlowestWorkerAndQuotesNothing(t *testing.T) {
	for _, c := range []struct{ state, statement, want string }{
		{"altering table", "/* secret */ create unique index secret on t (a)", "its applier runs CREATE INDEX"},
		{"starting", "ALTER USER secret IDENTIFIED BY 'secret'", "its applier runs ALTER"},
		{"Updating", "UPDATE t SET a = 0x736563726574, b = 'secr", "its applier runs UPDATE"},
		{"starting", "secret", "its applier writes a commit to the disk"},
		{"Waiting for prior transaction to commit", "DROP TABLE t", "its applier writes a commit to the disk"},
		{"Delete_rows_log_event::find_row(-1) on table `t`", "", "its applier deletes rows"},
		{"Waiting for backup lock", "", "its applier waits for a global lock"},
		{"Waiting for someone to free space", "", "its replication waits for disk space"},
		{"Waiting for disk space", "", "its replication waits for disk space"},
	} {
		workers := []worker{workerOf(Record{"STATE": "Commit"}), workerOf(Record{"STATE": c.state, "INFO": c.statement}), workerOf(Record{})}
		if got := slowest(workers).backlog(); got.Cause != c.want || got.WaitsForSpace != WaitsForSpace(c.state) {
			t.Errorf("%s, %s: %+v, want %q", c.state, c.statement, got, c.want)
		}
	}
}
