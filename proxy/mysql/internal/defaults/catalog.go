package defaults

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
	"unique"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Catalog remembers which of the variables each server version has. The zero value is ready.
type Catalog struct {
	versions sync.Map // of *layout
}

// layout is the variables of one version, and the query for their values.
type layout struct {
	variables []variable
	query     string
}

const (
	separator      = "|"
	null           = "NULL"
	codeOnlyGlobal = 1238 // ER_INCORRECT_GLOBAL_LOCAL_VAR
)

// Read returns the current values of a connection, and leaves its counts and warnings as after a login.
// The connection stays usable after a *packet.Error and after packet.ErrMalformed.
func (c *Catalog) Read(b *backend.Conn, timeout time.Duration) (Values, error) {
	l, err := c.layoutOf(b, timeout)
	if err != nil {
		return Values{}, fmt.Errorf("ask which variables the server has: %w", err)
	}
	text, err := b.ReadDefaults(l.query, timeout)
	if err != nil {
		return Values{}, fmt.Errorf("read the session's variables: %w", err)
	}
	if n := strings.Count(text, separator) + 1; n != len(l.variables) {
		return Values{}, fmt.Errorf("%w: %d values of %d variables", packet.ErrMalformed, n, len(l.variables))
	}
	return Values{Server: b.Primary.Address, layout: l, text: unique.Make(text)}, nil
}

// Ask spares the next Read its round trip. It reports false for the first connection to a server of that version.
func (c *Catalog) Ask(batch *backend.Batch) bool {
	l, known := c.versions.Load(batch.Conn.Version)
	if known {
		batch.AskDefaults(l.(*layout).query)
	}
	return known
}

// layoutOf tries each variable once for each version. SHOW VARIABLES would not do, because it obeys sql_select_limit and
// also lists variables that are only global.
func (c *Catalog) layoutOf(b *backend.Conn, timeout time.Duration) (*layout, error) {
	if l, known := c.versions.Load(b.Version); known {
		return l.(*layout), nil
	}
	var out []byte
	for _, v := range variables {
		out = packet.AppendQuery(out, b.Caps, "DO @@session."+v.name)
	}
	if err := b.ReadWithin(timeout); err != nil {
		return nil, err
	}
	if err := b.Write(out); err != nil {
		return nil, err
	}
	defer b.Settle()
	l := new(layout)
	var values []string
	var failure error
	for _, v := range variables {
		answer, _, err := b.ReadPayload(packet.MaxLoginPacket)
		switch {
		case err != nil:
			return nil, err
		case len(answer) > 0 && answer[0] == packet.HeadOK:
			l.variables, values = append(l.variables, v), append(values, v.expression())
		default:
			err := backend.ServerError(answer)
			if e, ok := errors.AsType[*packet.Error](err); !ok || e.Code != packet.CodeUnknownVariable && e.Code != codeOnlyGlobal {
				failure = err
			}
		}
	}
	if failure != nil {
		return nil, failure
	}
	l.query = "SELECT CAST(CONCAT_WS('" + separator + "'," + strings.Join(values, ",") + ") AS BINARY) v LIMIT 1"
	shared, _ := c.versions.LoadOrStore(b.Version, l)
	return shared.(*layout), nil
}

// expression is never NULL, which CONCAT_WS would skip.
func (v variable) expression() string {
	if v.name == "default_tmp_storage_engine" {
		return "IFNULL(@@" + v.name + ",'" + null + "')"
	}
	return "@@" + v.name
}
