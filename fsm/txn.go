package fsm

import (
	"fmt"

	"github.com/hashicorp/go-memdb"
)

// txn applies the commands of one entry. A database failure is a bug, such as a row of the wrong
// type. err keeps the failure, which halts the node.
type txn struct {
	*memdb.Txn
	sections  sectionTree
	transfers int
	base      database // as it was before the entry
	header    Header
	index     uint64
	term      uint64 // of the entry
	shared    bool   // the entry has several commands
	wrote     bool   // the command wrote or deleted a row
	err       error

	changes []Change   // of the entry
	spare   PutSection // reused by decode, to save an allocation
}

// begin is a transaction for the entry of that index.
func (d database) begin(index, term uint64) *txn {
	t := &txn{base: d, index: index, term: term}
	t.restart()
	return t
}

// restart drops what was written.
func (t *txn) restart() {
	if t.Txn != nil {
		t.Abort()
	}
	t.Txn, t.sections, t.transfers = t.base.db.Txn(true), t.base.sections.at(t.index), t.base.transfers
}

// commit ends the transaction and returns the new database.
func (t *txn) commit() database {
	t.Commit()
	return database{db: t.base.db, sections: t.sections, transfers: t.transfers}
}

// put writes a row.
func (t *txn) put(table string, row any) {
	t.wrote = true
	t.note(table, row, false)
	if err := t.insert(table, row); err != nil && t.err == nil {
		t.err = fmt.Errorf("write %s: %w", table, err)
	}
}

// insert stores a row, and keeps the number of transfers.
func (t *txn) insert(table string, row any) error {
	if transfer, ok := row.(*Transfer); ok && first[Transfer](t.Txn, table, key(transfer.ID)) == nil {
		t.transfers++
	}
	return t.Insert(table, row)
}

// drop removes a row.
func (t *txn) drop(table string, row any) {
	t.wrote = true
	t.note(table, row, true)
	if table == tableTransfers {
		t.transfers--
	}
	if err := t.Delete(table, row); err != nil && t.err == nil {
		t.err = fmt.Errorf("delete from %s: %w", table, err)
	}
}

// meta is a copy of the meta row.
func (t *txn) meta() meta {
	if m := first[meta](t.Txn, tableMeta, []byte{0}); m != nil {
		return *m
	}
	return meta{}
}

// first is the row with that key, nil when there is none. Rows are shared:
// copy before you change one.
func first[T any](tx *memdb.Txn, table string, k []byte) *T { return firstBy[T](tx, table, "id", k) }

// firstBy is first in any index.
func firstBy[T any](tx *memdb.Txn, table, index string, k []byte) *T {
	row, err := tx.First(table, index, k)
	if err != nil {
		panic(fmt.Sprintf("fsm: read %s: %v", table, err)) // a bug: the schema is fixed
	}
	if row == nil {
		return nil
	}
	return row.(*T)
}

// each calls f for the rows whose key has that prefix, in order, until it
// returns false.
func each[T any](tx *memdb.Txn, table string, prefix []byte, f func(*T) bool) {
	eachBy(tx, table, "id", prefix, f)
}

// eachBy is each in any index.
func eachBy[T any](tx *memdb.Txn, table, index string, prefix []byte, f func(*T) bool) {
	rows, err := tx.Get(table, index+"_prefix", prefix)
	if err != nil {
		panic(fmt.Sprintf("fsm: read %s: %v", table, err))
	}
	for row := rows.Next(); row != nil; row = rows.Next() {
		if !f(row.(*T)) {
			return
		}
	}
}

// all is the rows whose key has that prefix, in order.
func all[T any](tx *memdb.Txn, table string, prefix []byte) []*T {
	return allBy[T](tx, table, "id", prefix)
}

// allBy is all in any index.
func allBy[T any](tx *memdb.Txn, table, index string, prefix []byte) []*T {
	var rows []*T
	eachBy(tx, table, index, prefix, func(row *T) bool {
		rows = append(rows, row)
		return true
	})
	return rows
}

// eachRow calls f for all rows of a table, whatever their type, in the order of
// their keys.
func (d database) eachRow(table string, f func(row any)) {
	if table == tableSections {
		for s := range d.sections.from(nil) {
			f(s)
		}
		return
	}
	tx := d.db.Txn(false)
	rows, err := tx.Get(table, "id_prefix", []byte(nil))
	if err != nil {
		panic(fmt.Sprintf("fsm: read %s: %v", table, err))
	}
	for row := rows.Next(); row != nil; row = rows.Next() {
		f(row)
	}
}
