package dump

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// quoteForeignKeys mends MariaDB's text of SHOW CREATE TABLE, in which InnoDB does not double the backticks in the names of a
// foreign key and its columns. No scanner can read that, so each clause is built from information_schema, and replaced.
func (d *dumper) quoteForeignKeys(ctx context.Context, t table, text string) (string, error) {
	if d.out.mysql || !strings.Contains(text, " FOREIGN KEY (") {
		return text, nil
	}
	rows, err := d.from.all(ctx, "SELECT constraint_name AS name, column_name AS own, referenced_table_schema AS db, referenced_table_name AS parent, "+
		"referenced_column_name AS referenced FROM information_schema.key_column_usage WHERE "+t.matches("table_schema", "table_name")+
		" AND referenced_table_name IS NOT NULL ORDER BY ordinal_position")
	if err != nil {
		return "", err
	}
	keys := map[string][]record{}
	for _, row := range rows {
		keys[row["name"]] = append(keys[row["name"]], row)
	}
	undoubled := func(name string) string { return "`" + name + "`" }
	var pairs []string
	for _, columns := range keys {
		parent := Name{columns[0]["db"], columns[0]["parent"]}
		for _, spelling := range []string{parent.sql(), sqlquote.Name(parent.Table)} {
			pairs = append(pairs, foreignKey(columns, spelling, undoubled), foreignKey(columns, spelling, sqlquote.Name))
		}
	}
	return strings.NewReplacer(pairs...).Replace(text), nil
}

func foreignKey(columns []record, parent string, quote func(string) string) string {
	var own, referenced []string
	for _, c := range columns {
		own = append(own, quote(c["own"]))
		referenced = append(referenced, quote(c["referenced"]))
	}
	return "\n  CONSTRAINT " + quote(columns[0]["name"]) + " FOREIGN KEY (" + strings.Join(own, ", ") + ") REFERENCES " + parent + " (" + strings.Join(referenced, ", ") + ")"
}
