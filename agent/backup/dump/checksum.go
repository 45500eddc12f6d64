package dump

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// sum is an aggregate over a table's rows, with its value at the source.
type sum struct{ of, sql, want string }

func (s sum) holds() string { return "CONCAT(" + s.sql + ") = " + literal(s.want) }

// checksum has the sum of the whole rows, which decides, and those of the columns, which explain a difference.
type checksum struct {
	count, rows sum
	columns     []sum
	period      string
}

// hash is a number for the column's value, which is -1 for NULL.
func (c column) hash() string {
	if c.dataType == "enum" || c.dataType == "set" { // the members must be the same too
		return "IFNULL(CRC32(CONCAT(" + c.read() + ", ' ', HEX(CONCAT(" + c.name + ")))), -1)"
	}
	return "IFNULL(CRC32(" + c.read() + "), -1)"
}

// checksum reads the source's table once.
func (d *dumper) checksum(ctx context.Context, t table, columns []column, period string) (checksum, error) {
	total := func(value string) string { return "IFNULL(SUM(" + value + "), 0)" }
	var sums []sum
	hashes := []string{"0"} // keeps the list valid for a table whose columns are all computed
	for _, c := range columns {
		hashes = append(hashes, c.hash())
		sums = append(sums, sum{of: c.name, sql: total(c.hash())})
	}
	sums = append(sums, sum{sql: "COUNT(*)"}, sum{sql: total("CRC32(CONCAT_WS(',', " + strings.Join(hashes, ", ") + "))")})
	var reads []string
	for i, s := range sums {
		reads = append(reads, fmt.Sprintf("CONCAT(%s) AS `%d`", s.sql, i))
	}
	row, err := d.from.one(ctx, "SELECT "+strings.Join(reads, ", ")+" FROM "+t.sql()+period)
	for i := range sums {
		sums[i].want = row[strconv.Itoa(i)]
	}
	n := len(columns)
	return checksum{columns: sums[:n], count: sums[n], rows: sums[n+1], period: period}, err
}

// sameIn returns the condition that a table of the destination has the checksum.
func (c checksum) sameIn(partial Name) string {
	return "(SELECT " + c.count.holds() + " AND " + c.rows.holds() + " FROM " + partial.sql() + c.period + ")"
}

// difference returns an aggregate that says in what a table differs.
func (c checksum) difference() string {
	names := []string{"NULL"}
	for _, s := range c.columns {
		names = append(names, "IF("+s.holds()+", NULL, "+literal(s.of)+")")
	}
	columns := "CONCAT('these columns have other values: ', NULLIF(CONCAT_WS(', ', " + strings.Join(names, ", ") + "), ''))"
	return fmt.Sprintf("IF(%s, IFNULL(%s, 'values are in other rows'), CONCAT(COUNT(*), ' of %s rows have arrived'))", c.count.holds(), columns, c.count.want)
}

// verify counts the partial table as whole if it has the checksum. Otherwise it reads the table again, and names the difference.
func (d *dumper) verify(ctx context.Context, t table, partial Name, want checksum) error {
	const remedy = "; check that max_allowed_packet is above the longest value, and that this server's version can store those of the original"
	d.out.send(ctx, "SET @zero_same = 0")
	d.out.send(ctx, "SET @zero_same = "+want.sameIn(partial))
	if d.out.err != nil {
		return d.out.err
	}
	complaint := fmt.Sprintf("the loaded rows differ from the restored rows of %.64s", t.Name)
	difference, err := d.out.sink.ask(ctx, fmt.Sprintf("SELECT CONCAT(%s, %s) AS warning FROM %s WHERE NOT @zero_same HAVING NOT @zero_same",
		want.difference(), literal(remedy), partial.sql()+want.period))
	if err != nil {
		return err
	}
	if difference != "" {
		return fmt.Errorf("%s: %s", complaint, difference)
	}
	d.out.sendIf(ctx, "@zero_same", "SET @zero_whole = @zero_whole + 1", complaint)
	return d.out.err
}
