package check

import (
	"slices"
	"testing"
)

const uuidA, uuidB = "aaaaaaaa-1111-1111-1111-111111111111", "bbbbbbbb-2222-2222-2222-222222222222"

func TestSetsOfUUIDs(t *testing.T) {
	good := []DBWrite{dbw(1, 0, 5, OK, uuidB+":4"), dbw(2, 1, 6, OK, uuidB+":3"), dbw(3, 7, 9, OK, uuidB+":5"), dbw(4, 20, 25, OK, uuidA+":4")}
	final := func(name, executed string) DBFinal {
		f := DBFinal{Name: name, Rows: rowsOf(1, 2, 3, 4)}
		if err := f.SetState(executed); err != nil {
			t.Fatal(err)
		}
		return f
	}
	whole := final("db1", uuidA+":1-4,\n"+uuidB+":1-5")
	expect(t, NoLostWrite(good, []DBFinal{whole, whole}), false)
	expect(t, NoLostWrite(good, []DBFinal{whole, final("db2", uuidA+":1-4,"+uuidB+":1-3:5")}), false, "db2: 1 acknowledged transactions are not in")
	expect(t, NoLostWrite(good, []DBFinal{whole, final("db2", "")}), false, "db2: 4 acknowledged transactions are not in")

	looks := looksOf("db1", 0, 100, false, true)
	with := func(w DBWrite) []DBWrite { return append(slices.Clone(good), w) }
	expect(t, OnePrimary(good, looks, 1), false)
	expect(t, OnePrimary(with(dbw(5, 10, 30, OK, uuidB+":6")), looks, 1), false) // a slow answer of the old primary
	expect(t, OnePrimary(with(dbw(5, 26, 30, OK, uuidB+":6")), looks, 1), false, "changed 2 times")
	expect(t, OnePrimary(with(dbw(5, 26, 30, OK, uuidA+":2")), looks, 1), false, "acknowledged before it began: write 4")
	expect(t, OnePrimary(with(dbw(5, 24, 30, OK, uuidA+":4")), looks, 1), false, "one place in the order for two")

	for text, want := range map[string]string{"0-2-7": "2", uuidA + ":7": uuidA, uuidA + ":tag:7": uuidA, uuidA + ":1-7": "", "": ""} {
		if got := Writer(text); got != want {
			t.Errorf("the writer of %q is %q, want %q", text, got, want)
		}
	}
}
