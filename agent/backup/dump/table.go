package dump

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

// table creates and fills one table under its partial name.
func (d *dumper) table(ctx context.Context, t table) error {
	final, _ := d.newName(t.Name)
	partial := d.partial(d.staged)
	d.staged, d.Tables, d.renames = d.staged+1, d.Tables+1, append(d.renames, partial.sql()+" TO "+final.sql())
	if t.sequence {
		return d.sequence(ctx, t, partial)
	}
	row, err := d.from.one(ctx, "SHOW CREATE TABLE "+t.sql())
	if err != nil {
		return err
	}
	text, err := d.exact(ctx, t, row["Create Table"])
	if err != nil {
		return err
	}
	d.out.send(ctx, d.definition(t, text, partial))
	if strings.EqualFold(t.engine, "memory") {
		d.warn("%s is a MEMORY table, whose rows no backup has", t.Name)
	}
	if !t.ownRows() {
		d.out.send(ctx, "SET @zero_whole = @zero_whole + 1")
	} else if err := d.rows(ctx, t, partial); err != nil {
		return err
	}
	if err := d.warnOfCopyingBack(ctx, t); err != nil {
		return err
	}
	return d.triggers(ctx, t, partial)
}

// sequence publishes at once, because a table's default needs the sequence under its final name.
func (d *dumper) sequence(ctx context.Context, t table, partial Name) error {
	row, err := d.from.one(ctx, "SHOW CREATE SEQUENCE "+t.sql())
	if err != nil {
		return err
	}
	d.out.send(ctx, d.definition(t, row["Create Table"], partial))
	if err := d.sequenceState(ctx, t, partial); err != nil {
		return err
	}
	d.out.send(ctx, "SET @zero_whole = @zero_whole + (SELECT COUNT(*) FROM "+partial.sql()+")") // a sequence has one row
	d.publish(ctx)
	return d.out.err
}

func (d *dumper) sequenceState(ctx context.Context, t table, partial Name) error {
	state, err := d.from.one(ctx, "SELECT next_not_cached_value AS next, cycle_count AS round FROM "+t.sql())
	if err != nil {
		return err
	}
	d.out.send(ctx, fmt.Sprintf("DO SETVAL(%s, %s, 0, %s)", partial.sql(), state["next"], state["round"]))
	return d.out.err
}

// editor replaces parts of a text, from left to right.
type editor struct {
	sqlscan.Scanner
	text string
	done int // offset up to which out has the text
	out  strings.Builder
}

func newEditor(text string, mode sqlquote.Mode) *editor {
	return &editor{Scanner: sqlscan.New(text, mode), text: text}
}

func (e *editor) replace(from, to int, with string) {
	e.out.WriteString(e.text[e.done:from] + with)
	e.done = to
}

func (e *editor) String() string { return e.out.String() + e.text[e.done:] }

// seek passes the first of the words, and returns that token or the end.
func (e *editor) seek(words ...string) sqlscan.Token {
	for {
		if t := e.Next(); t.Kind == sqlscan.End || t.Is(words...) {
			return t
		}
	}
}

// name reads a table's name, and returns its offsets.
func (e *editor) name(database string) (n Name, from, to int) {
	first := e.Next()
	last := first
	if e.Take(".") {
		database, _ = first.Name()
		last = e.Next()
	}
	table, _ := last.Name()
	return Name{database, table}, first.From, last.To()
}

// definition turns the text of SHOW CREATE into the statement for the partial table.
func (d *dumper) definition(t table, text string, partial Name) string {
	e := newEditor(text, sqlquote.Mode{})
	e.seek("TABLE", "SEQUENCE")
	_, from, to := e.name(t.Database)
	e.replace(from, to, partial.sql())
	for token := e.Next(); token.Kind != sqlscan.End; token = e.Next() {
		switch {
		case token.Is(",") && e.Peek().Is("CONSTRAINT"):
			d.constraint(e, t, token)
		case token.Is("nextval", "lastval", "setval") && e.Take("("):
			d.sequenceCall(e, t, token)
		}
	}
	return e.String()
}

// constraint edits the constraint after a comma.
func (d *dumper) constraint(e *editor, t table, comma sqlscan.Token) {
	keyword, label := e.Next(), e.Next()
	if !e.Take("FOREIGN", "KEY") {
		if d.out.mysql && d.copies() && d.As.Table != "" { // on MySQL the live table's CHECK has its name in the whole database
			e.replace(keyword.From, label.To(), "")
		}
		return
	}
	e.seek("REFERENCES")
	parent, from, to := e.name(t.Database)
	end := e.seek(")").To()
	for next := e.Peek(); next.Kind == sqlscan.Word; next = e.Peek() { // ON DELETE and ON UPDATE
		end = e.Next().To()
	}
	switch renamed, included := d.newName(parent); {
	case included:
		if d.copies() && d.As.Table != "" { // the live table has this name for its constraint
			e.replace(keyword.From, label.To(), "")
		}
		e.replace(from, to, renamed.sql())
	case d.copies():
		e.replace(comma.From, end, "")
		d.warn("the foreign key %s of %s is left out, because it would bind the live table %s", label.Text, t.Name, parent)
	default:
		d.warn("the foreign key %s of %s is not checked: %s may have lost rows since the target", label.Text, t.Name, parent)
	}
}

// sequenceCall edits a default's call of a sequence, whose parenthesis is open.
func (d *dumper) sequenceCall(e *editor, t table, function sqlscan.Token) {
	sequence, from, to := e.name(t.Database)
	switch renamed, included := d.newName(sequence); {
	case included:
		e.replace(from, to, renamed.sql())
	case d.copies():
		e.replace(function.From, e.seek(")").To(), "0")
		d.warn("a default of %s is 0 in the copy, because it would draw from the live sequence %s", t.Name, sequence)
	}
}
