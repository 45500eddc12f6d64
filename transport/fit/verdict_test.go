package fit

import "testing"

func TestVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		Verdict
		rows, log bool
	}{
		"sound":              {},
		"replication filter": {Verdict{Filters: map[string]string{"replicate_do_db": "shop"}}, true, true},
		"binary log filter":  {Verdict{Filters: map[string]string{"binlog_do_db": "shop"}}, false, true},
		"errant":             {Verdict{Errant: "7-2-1"}, true, false},
		"drifted":            {Verdict{Drift: "shop.orders differs"}, true, true},
	} {
		if (c.Rows() != "") != c.rows || (c.Log() != "") != c.log || (c.Any() != "") != (c.rows || c.log) {
			t.Errorf("%s: rows %q, log %q, any %q", name, c.Rows(), c.Log(), c.Any())
		}
	}
}
