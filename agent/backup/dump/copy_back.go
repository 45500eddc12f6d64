package dump

import (
	"context"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// liveTrigger says, by event, what a trigger of the live table means for rows that are copied back.
var liveTrigger = map[string]string{
	"INSERT": "; on the live table it fires for each row that you copy back, and can change that row or others",
	"DELETE": "; copying rows back does not undo what it did at their DELETE",
}

// warnOfCopyingBack names what INSERT … SELECT * from the copy of a table would not bring back.
func (d *dumper) warnOfCopyingBack(ctx context.Context, t table) error {
	if !d.copies() || d.As.Table == "" {
		return nil
	}
	columns, err := d.from.all(ctx, "SELECT column_name AS name FROM information_schema.columns WHERE "+t.matches("table_schema", "table_name")+
		" AND extra LIKE '%INVISIBLE%' AND IFNULL(generation_expression, '') = '' ORDER BY ordinal_position")
	if err != nil {
		return err
	}
	for _, c := range columns {
		d.warn("the column %s of %s is invisible, so SELECT * omits it: name it when you copy rows back", sqlquote.Name(c["name"]), t.Name)
	}
	children, err := d.from.all(ctx, "SELECT DISTINCT constraint_schema AS db, table_name AS name, delete_rule AS rule FROM information_schema.referential_constraints WHERE "+
		t.matches("unique_constraint_schema", "referenced_table_name")+" AND delete_rule IN ('CASCADE', 'SET NULL') ORDER BY 1, 2, 3")
	for _, c := range children {
		d.warn("%s refers to %s with ON DELETE %s: to undo a DELETE, repair its rows from a copy too", Name{c["db"], c["name"]}, t.Name, c["rule"])
	}
	return err
}
