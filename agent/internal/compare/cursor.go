package compare

import (
	"encoding/json"

	"github.com/zerokeeper/zero/transport/api"
)

// cursor is the state of a comparison between two slices. It travels as JSON.
type cursor struct {
	Object   object // in work; all before it are finished
	Finished bool   `json:",omitempty"` // Object is, too

	// Within a table.
	Key   string `json:",omitempty"` // a digest; with another key the table begins again
	After point  `json:",omitempty"`
	Size  int    `json:",omitempty"` // of the next chunk

	Tables, TablesTotal int
	Rows, RowsTotal     int64
}

func parseCursor(text string) (c cursor, _ error) {
	if text == "" {
		return c, nil
	}
	if len(text) > api.MaxCompareCursor || json.Unmarshal([]byte(text), &c) != nil || !validPoint.MatchString(string(c.After)) || c.Key != "" && (c.Size < 1 || c.Size > maxChunk) {
		return c, api.Errorf(api.BadRequest, "the comparison's cursor is damaged: start a new comparison")
	}
	return c, nil
}

// passed reports whether the object needs no more work.
func (c *cursor) passed(o object) bool {
	order := o.compare(c.Object)
	return order < 0 || order == 0 && c.Finished
}

func (c *cursor) enter(o object) {
	if o != c.Object {
		c.Object, c.Finished, c.Key, c.After, c.Size = o, false, "", "", 0
	}
}

func (c *cursor) finish() {
	c.Finished = true
	c.Key = ""
	c.After = ""
	c.Size = 0
	if c.Object.Kind == kindTable {
		c.Tables++
	}
}

// report writes the cursor and the progress into an answer.
func (c *cursor) report(a *api.CompareAnswer) error {
	a.Tables, a.TablesTotal, a.Rows, a.RowsTotal = c.Tables, c.Tables, c.Rows, c.Rows
	if a.Done || c.Object == (object{}) {
		return nil
	}
	text, err := json.Marshal(c)
	a.Cursor, a.Table, a.TablesTotal, a.RowsTotal = string(text), c.Object.String(), max(c.Tables, c.TablesTotal), max(c.Rows, c.RowsTotal)
	return err
}
