package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
)

// generated is a column whose values the destination computes.
type generated struct {
	column
	expression string
	stored     bool
}

// uses returns the first column of a type that the expression names.
func (g generated) uses(columns []column, dataType string) (name string) {
	if i := slices.IndexFunc(columns, func(c column) bool { return c.dataType == dataType && strings.Contains(g.expression, c.name) }); i >= 0 {
		return columns[i].name
	}
	return ""
}

// offset returns the expression for the offset from UTC, in minutes, at which a row must be written to get its generated values again.
// That is the server's time zone at the row's time, unless the stored values are those of UTC.
// A fixed offset needs no zone at the destination, and has no hour that repeats.
func (d *dumper) offset(ctx context.Context, t table, l layout) (string, error) {
	const now = "TIMESTAMPDIFF(MINUTE, NOW(), CONVERT_TZ(NOW(), '+00:00', @@global.time_zone))"
	var ofTimestamps, ofDatetimes, same []string
	var zoned bool
	for _, g := range l.generated {
		at := g.uses(l.columns, "timestamp")
		if at == "" && g.dataType != "timestamp" && !strings.Contains(g.expression, "unix") { // FROM_UNIXTIME and UNIX_TIMESTAMP
			continue
		}
		zoned = true
		if g.stored {
			same = append(same, g.name+" <=> ("+g.expression+")")
		}
		if at != "" {
			ofTimestamps = append(ofTimestamps, fmt.Sprintf("TIMESTAMPDIFF(MINUTE, %s, CONVERT_TZ(%[1]s, '+00:00', @@global.time_zone))", at))
		} else if at = g.uses(l.columns, "datetime"); at != "" {
			ofDatetimes = append(ofDatetimes, fmt.Sprintf("TIMESTAMPDIFF(MINUTE, CONVERT_TZ(%s, @@global.time_zone, '+00:00'), %[1]s)", at))
		}
	}
	if len(same) > 0 {
		others, err := d.from.all(ctx, "SELECT 1 FROM "+t.sql()+l.period()+" WHERE NOT ("+strings.Join(same, " AND ")+") LIMIT 1")
		_, refused := errors.AsType[*mysql.MySQLError](err) // information_schema can garble an expression, and compareGenerated has the last word
		if err != nil && !refused {
			return "", err
		}
		zoned = refused || len(others) > 0
	}
	if !zoned {
		return "0", nil
	}
	return "COALESCE(" + strings.Join(slices.Concat(ofTimestamps, ofDatetimes, []string{now, "0"}), ", ") + ")", nil
}

// zoneAt returns the zone with an offset in minutes. UTC replaces a zone that time_zone does not take.
func zoneAt(minutes int) *time.Location {
	if minutes <= -13*60 || minutes > 13*60 {
		minutes = 0
	}
	return time.FixedZone(time.Time{}.In(time.FixedZone("", 60*minutes)).Format("-07:00"), 60*minutes)
}

// inZone turns the text of a TIMESTAMP from UTC into a zone.
func inZone(value []byte, zone *time.Location) []byte {
	at, err := time.Parse(time.DateTime, string(value))
	if err != nil { // NULL and the zero date are the same in every zone
		return value
	}
	return at.In(zone).AppendFormat(nil, time.DateTime+".999999")
}

// compareGenerated warns if the destination has computed other stored values. The rows are whole then, so the load goes on.
func (d *dumper) compareGenerated(ctx context.Context, t table, partial Name, l layout) error {
	var names []string
	columns := slices.Clone(l.columns)
	for _, g := range l.generated {
		if g.stored {
			names, columns = append(names, g.name), append(columns, g.column)
		}
	}
	if len(names) == 0 {
		return nil
	}
	want, err := d.checksum(ctx, t, columns, l.period())
	if err != nil {
		return err
	}
	final, _ := d.newName(t.Name)
	d.warnIf(ctx, "NOT "+want.sameIn(partial), literal(fmt.Sprintf("%s differs from the original in its stored generated columns (%s): "+
		"the rows were first written under another time zone or other settings", final, strings.Join(names, ", "))))
	return nil
}
