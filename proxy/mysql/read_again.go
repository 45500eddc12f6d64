package mysql

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// The text of a read does not show a write by a view's function. A read whose answer was lost therefore runs again
// as a read-only transaction, in which the server refuses such a write.

const codeReadOnlyTransaction = 1792 // ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION

var errReadWrites = errors.New("the answer to a read was lost, and that read writes through a view or a function")

// forbidWrites makes the next transaction read-only, if an earlier try of the read may have committed.
func (s *session) forbidWrites(b *backend.Conn, x *exchange) error {
	if !x.mayHaveRun || x.Info.Class != sqltext.ClassRead || !s.state.Autocommit() {
		return nil
	}
	x.readOnlyOn = b
	if err := b.Exec("SET TRANSACTION READ ONLY", s.srv.cfg.ReadTimeout); err != nil {
		return fmt.Errorf("repeat a read: %v", err) // not wrapped: a refusal is not the answer to the client's command
	}
	return nil
}

// wouldWrite reports whether e is the server's refusal after forbidWrites.
func (x *exchange) wouldWrite(e *packet.Error) bool {
	return x.readOnlyOn != nil && e.Code == codeReadOnlyTransaction
}

// permitWrites undoes forbidWrites, because a read without a transactional table leaves that setting to the next transaction.
func (s *session) permitWrites(x *exchange) {
	b := x.readOnlyOn
	if b == nil || b != s.ctl.backend || b.Busy {
		return
	}
	if b.MySQL8 {
		s.state.LoseWarnings()
	}
	if err := b.Exec("ROLLBACK AND NO CHAIN NO RELEASE", s.srv.cfg.ReadTimeout); err != nil {
		s.log.Debug("cannot end the repetition of a read", "address", b.Primary.Address, "error", err)
		s.loseBackend()
	}
}
