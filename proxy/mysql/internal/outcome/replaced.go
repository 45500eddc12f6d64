package outcome

import (
	"strconv"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// SaveFromClock precedes Supplies. It saves what a command asks for, if the SET that lets the time go on will replace that.
func (l *Leftovers) SaveFromClock(st *state.State, b *backend.Conn, x *state.Statement, timeout time.Duration) (err error) {
	rowCount, hidden := st.Restorer(b).ClockHidesCounts(x)
	if !hidden {
		return nil
	}
	l.counted, l.rowCount = true, rowCount
	if b.MariaDB || l.diagnostics != nil || x.Info.Reads&sqltext.LeftWarnings == 0 || !st.Has(sqltext.LeftWarnings) {
		return nil
	}
	if err := b.ReadWithin(timeout); err != nil {
		return err
	}
	l.diagnostics, err = readDiagnostics(b, 0)
	return err
}

// KeepError saves what a server would have left if it had answered the running command with e.
func (l *Leftovers) KeepError(e *packet.Error) {
	row := [][]byte{[]byte("Error"), []byte(strconv.Itoa(int(e.Code))), []byte(e.Message)}
	l.saved = saved{counted: true, rowCount: -1, diagnostics: &diagnostics{rows: [][][]byte{row}, warnings: 1, errors: 1, failure: e}}
	l.fresh = true
}
