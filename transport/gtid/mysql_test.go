package gtid

import "testing"

func TestTransaction(t *testing.T) {
	const uuid = "3E11FA47-71ca-11e1-9e33-c80aa9429562"
	if set := Transaction(uuid, "Tag", 7); set.String() != "3e11fa47-71ca-11e1-9e33-c80aa9429562:tag:7" || !set.IsMySQL() || set.IsMariaDB() {
		t.Errorf("got %v", set)
	}
	for _, r := range []Range{{"", "", 1, 1}, {uuid, "9", 1, 1}, {uuid, "", 0, 1}, {uuid, "", 2, 1}, {uuid, "", 1, 1 << 63}} {
		if set := MySQLOf(r); set.Err() == nil || set.IsMySQL() {
			t.Errorf("%v gives %v", r, set)
		}
	}
}
