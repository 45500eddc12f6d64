package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// modeOf returns the mode in which a stored program was written. row is that of SHOW CREATE.
func modeOf(row record) sqlquote.Mode {
	return sqlquote.Mode{ANSIQuotes: strings.Contains(row["sql_mode"], "ANSI_QUOTES"), NoBackslashEscapes: strings.Contains(row["sql_mode"], "NO_BACKSLASH_ESCAPES")}
}

// triggers follow the rows, so that none fires during the load. They move with the partial table when it gets its name.
// A refused trigger fails the load after the last table's rows.
func (d *dumper) triggers(ctx context.Context, t table, partial Name) error {
	list, err := d.from.all(ctx, "SELECT trigger_name AS name, definer AS definer, event_manipulation AS event FROM information_schema.triggers WHERE "+
		t.matches("event_object_schema", "event_object_table")+" ORDER BY action_order")
	if err != nil {
		return err
	}
	for _, trigger := range list {
		name := Name{t.Database, trigger["name"]}
		if d.copies() {
			var effects string
			for event := range strings.SplitSeq(trigger["event"], ",") { // from MariaDB 12 on, a trigger can have several
				effects += liveTrigger[event]
			}
			d.warn("the trigger %s is left out, because it may write to the live tables%s", name, effects)
			continue
		}
		row, err := d.from.one(ctx, "SHOW CREATE TRIGGER "+name.sql())
		if err != nil {
			return err
		}
		text, err := d.inOneCharset(ctx, row["SQL Original Statement"], row)
		if err != nil {
			return err
		}
		e := newEditor(text, modeOf(row))
		if create := e.Next(); e.Take("OR") {
			e.replace(create.To(), e.Next().To(), "") // REPLACE could take the trigger from a live table
		}
		e.seek("ON")
		_, from, to := e.name(t.Database)
		before, after := strings.TrimSuffix(e.String(), e.text[from:]), e.text[to:]
		d.out.tryProgram(ctx, before+sqlquote.Name(partial.Table)+after, row)
		d.hasTriggers = true
		on, outcome := t.Table, "the table arrives without it"
		if d.NeedTriggers {
			on, outcome = partial.Table, "the table does not get its name"
		}
		d.warnIf(ctx, "@zero_why IS NOT NULL", fmt.Sprintf("CONCAT(%s, CONVERT(@zero_why USING utf8mb4), %s, CONVERT(CONVERT(_binary%s USING %s) USING utf8mb4))",
			literal("the trigger "+name.String()+" is missing: "), literal(". Create it with sql_mode="+literal(row["sql_mode"])+": "),
			literal(before+sqlquote.Name(on)+after), row["character_set_client"]))
		if _, prints := d.out.sink.(printed); prints && d.out.mysql {
			outcome = "the client stops there, and with --force " + outcome
			d.out.send(ctx, "SET @zero_refused = @zero_refused + (SELECT COUNT(*) = 0 FROM information_schema.triggers WHERE "+
				partial.matches("event_object_schema", "event_object_table")+" AND trigger_name = "+literal(name.Table)+")")
		}
		d.warn("the trigger %s keeps its definer %s: if the loading account may not create it, %s", name, trigger["definer"], outcome)
	}
	return d.out.err
}

// programs creates what needs the tables under their final names. Views may call functions, so the routines come first.
func (d *dumper) programs(ctx context.Context, views []Name) error {
	if d.Source.Table == "" {
		database := literal(d.Source.Database)
		list, err := d.from.all(ctx, "SELECT routine_type AS type, routine_name AS name FROM information_schema.routines WHERE BINARY routine_schema = "+database+
			" UNION ALL SELECT 'EVENT', event_name FROM information_schema.events WHERE BINARY event_schema = "+database+" ORDER BY 1, 2")
		if err != nil {
			return err
		}
		for _, row := range list {
			if err := d.program(ctx, row["type"], Name{d.Source.Database, row["name"]}); err != nil {
				return err
			}
		}
	}
	return d.views(ctx, views)
}

// program creates a routine or an event. kind is its keyword.
func (d *dumper) program(ctx context.Context, kind string, name Name) error {
	if d.copies() {
		d.warn("the %s %s is left out, because it may use the live tables", strings.ToLower(kind), name)
		return nil
	}
	mode := "''"
	if strings.HasPrefix(kind, "PACKAGE") {
		mode = "'ORACLE'"
	}
	if _, err := d.from.conn.ExecContext(ctx, "SET sql_mode="+mode); err != nil {
		return err
	}
	row, err := d.from.one(ctx, "SHOW CREATE "+kind+" "+name.sql())
	if err != nil {
		return err
	}
	var text string
	for column, value := range row {
		if strings.EqualFold(column, "Create "+kind) {
			text = value
		}
	}
	text, err = d.inOneCharset(ctx, text, row)
	if err != nil {
		return err
	}
	if kind == "EVENT" {
		text = d.disabled(name, text, row)
	}
	d.out.sendProgram(ctx, text, row)
	return d.out.err
}

// disabled returns an event that does not run. It may have caused the accident.
func (d *dumper) disabled(name Name, text string, row record) string {
	e := newEditor(text, modeOf(row))
	e.seek("COMPLETION")
	status := e.seek("ENABLE", "DISABLE")
	end := status.To()
	if e.Take("ON") { // as on a replica, where a promotion would enable the event
		end = e.Next().To()
	}
	e.replace(status.From, end, "DISABLE")
	if e.String() != text {
		d.warn("the event %s is disabled: ALTER EVENT starts it again", name)
	}
	return e.String()
}

// withoutDefaultCompletion removes an event's ON COMPLETION NOT PRESERVE under HIGH_NOT_PRECEDENCE, where MySQL cannot read it.
func withoutDefaultCompletion(text string, row record) string {
	if row["Event"] == "" || !strings.Contains(row["sql_mode"], "HIGH_NOT_PRECEDENCE") {
		return text
	}
	e := newEditor(text, modeOf(row))
	e.seek("ON") // SCHEDULE
	if on := e.seek("ON"); e.Take("COMPLETION", "NOT") {
		e.replace(on.From, e.Next().To(), "")
	}
	return e.String()
}

// views creates each view after those that it reads.
func (d *dumper) views(ctx context.Context, names []Name) error {
	if _, err := d.from.conn.ExecContext(ctx, "SET sql_mode=''"); err != nil {
		return err
	}
	waiting := slices.Clone(names)
	var create func(Name) error
	create = func(name Name) error {
		i := slices.Index(waiting, name)
		if i < 0 {
			return nil
		}
		waiting = slices.Delete(waiting, i, i+1)
		_, err := d.from.all(ctx, "SELECT * FROM "+name.sql()+" LIMIT 0")
		if invalid, ok := errors.AsType[*mysql.MySQLError](err); ok {
			d.warn("the view %s is left out, because it did not work at the target: %s", name, invalid.Message)
			return nil
		}
		row, showErr := d.from.one(ctx, "SHOW CREATE VIEW "+name.sql())
		if err = errors.Join(err, showErr); err != nil {
			return err
		}
		for _, other := range names {
			if strings.Contains(row["Create View"], other.sql()) {
				if err := create(other); err != nil {
					return err
				}
			}
		}
		row["character_set_client"] = "utf8mb4" // the server prints a view anew
		d.out.sendProgram(ctx, row["Create View"], row)
		return d.out.err
	}
	for _, name := range names {
		if err := create(name); err != nil {
			return err
		}
	}
	return nil
}
