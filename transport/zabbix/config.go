package zabbix

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// maxCells limits the memory of a parsed Config. An item has about 45 cells.
const maxCells = 4 << 20

// ErrRefused means that a server answered ProxyConfig with a failure. The error's text includes the server's reason.
var ErrRefused = errors.New("zabbix: the server refused")

// Config is a proxy's configuration. A proxy keeps a table that is absent, and deletes the rows that a present table lacks.
type Config []Table

// Table is a table of a proxy's database. The first field must be the id.
type Table struct {
	Name   string
	Fields []string
	Data   [][]any // after ParseConfig, a cell is nil, a string or a json.Number
}

// MarshalJSON writes the tables in order.
func (c Config) MarshalJSON() ([]byte, error) {
	var o object
	for _, t := range c {
		if t.Data == nil {
			t.Data = [][]any{} // a proxy refuses null
		}
		o = append(o, member{t.Name, object{{"fields", t.Fields}, {"data", t.Data}}})
	}
	return o.MarshalJSON()
}

// ParseConfig decodes an object of tables. It keeps unknown tables, and skips members that are not tables.
// A malformed table fails the whole configuration with ErrMessage, because a skipped row would count as deleted.
func ParseConfig(body []byte) (Config, error) {
	root, err := parseObject(body)
	if err != nil {
		return nil, err
	}
	var response, info string
	root.storeAll(fields{"response": &response, "info": &info})
	if response == Failed {
		return nil, fmt.Errorf("%w: %.200s", ErrRefused, info)
	}
	c, room := Config{}, maxCells
	for name, n := range root.members {
		if string(name) == "macro.secrets" {
			continue
		}
		t := Table{Name: string(name)}
		if err := t.decode(n, &room); err != nil {
			return nil, fmt.Errorf("%w: table %.64q: %w", ErrMessage, name, err)
		}
		if t.Fields != nil {
			c = append(c, t)
		}
	}
	return c, nil
}

func (t *Table) decode(n node, room *int) error {
	var columns, rows node
	for name, value := range n.members {
		switch string(name) {
		case "fields":
			columns = value
		case "data":
			rows = value
		}
	}
	if columns == nil && rows == nil {
		return nil
	}
	if columns == nil || rows == nil || rows[0] != '[' {
		return errors.New("the list of fields or the list of rows is missing")
	}
	names, err := cells(columns, room)
	if err != nil {
		return err
	}
	for _, name := range names {
		t.Fields = append(t.Fields, fmt.Sprint(name))
	}
	for list := range rows.elements {
		row, err := cells(list, room)
		if err != nil {
			return err
		}
		if len(row) != len(t.Fields) {
			return fmt.Errorf("row %d has %d cells for %d fields", len(t.Data)+1, len(row), len(t.Fields))
		}
		t.Data = append(t.Data, row)
	}
	return nil
}

func cells(list node, room *int) (row []any, err error) {
	for n := range list.elements {
		switch *room--; {
		case *room < 0:
			return nil, fmt.Errorf("the configuration has more than %d cells", maxCells)
		case n.null():
			row = append(row, nil)
		case n[0] == '"':
			row = append(row, string(n.text()))
		case n[0] <= '9':
			row = append(row, json.Number(n))
		default:
			return nil, errors.New("a cell is not a string, a number or null")
		}
	}
	if row == nil {
		return nil, errors.New("a row or the list of fields is empty")
	}
	return row, nil
}

// Table finds a table by name.
func (c Config) Table(name string) (Table, bool) {
	if i := slices.IndexFunc(c, func(t Table) bool { return t.Name == name }); i >= 0 {
		return c[i], true
	}
	return Table{}, false
}

// Row gives the cells of one row by the names of their fields.
type Row struct {
	fields []string
	cells  []any
}

// Rows returns the table's rows.
func (t Table) Rows() []Row {
	rows := make([]Row, len(t.Data))
	for i, cells := range t.Data {
		rows[i] = Row{t.Fields, cells}
	}
	return rows
}

// Text returns a cell as text. A null or absent cell is empty.
func (r Row) Text(field string) string {
	if i := slices.Index(r.fields, field); i >= 0 && i < len(r.cells) && r.cells[i] != nil {
		return fmt.Sprint(r.cells[i])
	}
	return ""
}

// Uint returns a cell as a number. A cell without an unsigned number is zero.
func (r Row) Uint(field string) uint64 {
	if u, err := strconv.ParseUint(r.Text(field), 10, 64); err == nil {
		return u
	}
	return 0
}
