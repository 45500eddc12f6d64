package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// SET insert_id gives a lost INSERT its former id. Three things could make that a twin, or change another's row:
//
//   - The new primary has given the id to another row, and no key refuses the second, as with PRIMARY KEY (id, created_at).
//     Such a table gets no id set (id_key.go).
//   - REPLACE, IGNORE or ON DUPLICATE KEY UPDATE hides that conflict, and even the counts of its answer may be the same. So
//     another connection looks for such rows, before the statement and again while it holds their locks.
//   - A trigger or a function uses the id for another table. So such a statement first runs without one, which shows whether it
//     generates its id. A forced run counts only if the table's counter was already past the id, which thus came from the SET.

// maxIDRestarts bounds the attempts that end in errIDRestart. Later attempts force no id.
const maxIDRestarts = 64

// errIDRestart needs a new connection, because MySQL cannot take a SET insert_id back, and a trigger may have changed the session.
var errIDRestart = errors.New("a statement needs another try for its id")

// idUse says how a statement treats SET insert_id. Judge finds it out.
type idUse struct {
	possible bool
	upsert   bool // a conflict gives no error
	shared   bool // a trigger or a function may take the id
}

// idTries is what earlier attempts have shown about the ids of steps.
type idTries struct {
	restarts int
	unforced map[*Step]bool
	counter  map[stepOn]uint64 // an id that the table's counter has passed
}

type stepOn struct {
	step   *Step
	server gate.Primary
}

// idPlan is for one run of a step. The zero value leaves the id to the server.
type idPlan struct {
	force uint64
	trial bool   // the statement runs without an id, and may get one in the next attempt
	rows  string // of an upsert: the query that finds a row with one of its ids
}

// planID decides on the id of the step that runs next.
func (r *Run) planID(ctx context.Context, step *Step) (idPlan, error) {
	if !step.id.possible || r.ids.unforced[step] || r.ids.restarts >= maxIDRestarts || r.State.SetsInsertID() {
		return idPlan{}, nil
	}
	current := r.State.Database()
	if step.Stmt != nil {
		current = step.Stmt.Scope.Database
	}
	database, name, ok := step.mode.InsertTarget(step.Text())
	t := table{r.conn.Primary, cmp.Or(database, current), name}
	if !ok || !utf8.ValidString(t.database) || !utf8.ValidString(t.name) {
		return idPlan{}, nil
	}
	key, err := r.idKeyOf(ctx, t)
	guarded := key.primary
	if key.column != "" && !key.primary {
		guarded, err = r.inspector().ChecksUniqueKeys()
	}
	switch {
	case !guarded:
		return idPlan{}, err
	case step.id.shared && r.ids.counter[stepOn{step, t.server}] == 0:
		return idPlan{trial: true}, nil
	case step.id.upsert:
		return r.planUpsert(ctx, step.Answer, t, key)
	}
	return idPlan{force: step.Answer.ID}, nil
}

// planUpsert forces no id that a row has. That row may be the one that the statement has updated, also one of this transaction.
func (r *Run) planUpsert(ctx context.Context, former Answer, t table, key idKey) (idPlan, error) {
	last := former.ID
	if former.records > 1 {
		increment, err := r.inspector().IDIncrement()
		if err != nil {
			return idPlan{}, err
		}
		last += (former.records - 1) * increment
	}
	rows := t.rowsBetween(key, former.ID, last)
	free, err := r.findsNoRow(ctx, rows, "READ UNCOMMITTED")
	if !free || last < former.ID {
		return idPlan{}, err
	}
	return idPlan{force: former.ID, rows: rows}, nil
}

// findsNoRow reports false also if the account may not read the table.
func (r *Run) findsNoRow(ctx context.Context, query, isolation string) (none bool, _ error) {
	err := r.Host.Wait(ctx, func(ctx context.Context) error {
		return r.Host.Aside(ctx, r.conn.Primary, func(c *backend.Conn) error {
			if _, err := c.RunAll([]string{"SET NAMES utf8mb4", "ROLLBACK AND NO CHAIN NO RELEASE", "SET SESSION TRANSACTION ISOLATION LEVEL " + isolation}); err != nil {
				return err
			}
			rows, err := c.Query(query, 1, r.Timeout)
			if e, refused := errors.AsType[*packet.Error](err); refused && e.State == "42000" {
				return nil
			}
			none = err == nil && len(rows) == 0
			return err
		})
	})
	return none && err == nil, asideError("look for the rows of an id", err)
}

// checkID follows a step, whose answer was got. It returns errIDRestart if another attempt must give the step another plan.
func (r *Run) checkID(ctx context.Context, step *Step, plan idPlan, got Answer) error {
	same, here := got.Same(step.Answer), stepOn{step, r.conn.Primary}
	switch {
	case plan.trial && !same && got.ID != 0 && got.ID != step.Answer.ID:
		generated, err := r.inspector().Generated(got.ID)
		if !generated {
			return err
		}
		r.ids.counter[here] = got.ID
	case plan.force == 0, !same:
		return nil
	case step.id.shared && r.ids.counter[here] < plan.force:
		r.ids.counter[here] = plan.force
	default:
		sound, err := r.inspector().UsedInsertID()
		if sound && plan.rows != "" {
			sound, err = r.findsNoRow(ctx, plan.rows, "READ COMMITTED")
		}
		if sound || err != nil {
			return err
		}
		r.ids.unforced[step] = true
	}
	r.ids.restarts++
	return errIDRestart
}

// asideError does not wrap the failure of another connection, because the session's own has not failed.
func asideError(what string, err error) error {
	if _, refused := errors.AsType[*Refusal](err); refused || err == nil {
		return err
	}
	return fmt.Errorf("%s: %v", what, err)
}
