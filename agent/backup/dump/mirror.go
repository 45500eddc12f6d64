package dump

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/zerokeeper/zero/agent/internal/redact"
)

// Mirror copies tables under their own names into a server that nobody else uses. The caller sees to a consistent snapshot.
type Mirror struct{ d *dumper }

// NewMirror sets up both sessions. sent is told the size of each statement that the destination has run.
func NewMirror(ctx context.Context, from, to *sql.Conn, sent func(bytes int)) (_ *Mirror, err error) {
	d := newDumper(Selection{}, from, counted{loadInto(to), sent})
	if d.out.mysql, err = isMySQL(ctx, to); err != nil {
		return nil, err
	}
	d.out.setUp(ctx)
	if err := cmp.Or(d.setUpSource(ctx), d.out.err); err != nil {
		return nil, err
	}
	// The source serves others, so a reader that hangs must lose its snapshot and its locks.
	_, err = from.ExecContext(ctx, "SET net_write_timeout=600, wait_timeout=3600")
	return &Mirror{d}, err
}

type counted struct {
	loaded
	sent func(bytes int)
}

func (c counted) statement(ctx context.Context, text string, compound bool) error {
	defer c.sent(len(text))
	return c.loaded.statement(ctx, text, compound)
}

// Create makes an empty table from its text of SHOW CREATE TABLE. The Mirror stays usable after a refusal.
func (m *Mirror) Create(ctx context.Context, name Name, text string) error {
	text, err := m.d.exact(ctx, table{Name: name}, text)
	if err != nil {
		return err
	}
	m.d.out.send(ctx, "USE "+Name{Database: name.Database}.sql())
	m.d.out.send(ctx, text)
	err, m.d.out.err = m.d.out.err, nil
	return err
}

// Fill copies a table's rows, and fails unless both servers compute the same checksum. tableType is that of information_schema.
func (m *Mirror) Fill(ctx context.Context, name Name, tableType string) error {
	if tableType == "SEQUENCE" {
		return m.d.sequenceState(ctx, table{Name: name}, name)
	}
	err := m.d.rows(ctx, table{Name: name, versioned: tableType == "SYSTEM VERSIONED"}, name)
	if isComplaint(err) { // zero's own text
		return err
	}
	return redact.Statement(err) // a copy's failure reaches findings and events
}

// Define runs a statement in the kind of session that a row of SHOW CREATE describes. The Mirror stays usable after a refusal.
func (m *Mirror) Define(ctx context.Context, text string, row map[string]string) error {
	text, err := m.d.inOneCharset(ctx, text, row)
	if err != nil {
		return err
	}
	out := *m.d.out
	out.sendProgram(ctx, text, row)
	if out.err != nil {
		m.d.out.send(ctx, "SET NAMES utf8mb4, "+sessionMode)
	}
	return out.err
}

// Warnings says in what the tables so far differ from the source's.
func (m *Mirror) Warnings() []string { return m.d.Warnings }
