package outcome

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// queryTimeout bounds a query of this package's own. The caller's context usually ends it sooner.
const queryTimeout = time.Minute

// Errors of a server.
const (
	codeUnknownVariable = 1193
	codeLockWait        = 1205
	codeMixedEngines    = 1785 // ER_GTID_UNSAFE_NON_TRANSACTIONAL_TABLE
)

// codeOf returns the number of a server's error, and 0 for any other error.
func codeOf(err error) uint16 {
	if e, ok := errors.AsType[*packet.Error](err); ok {
		return e.Code
	}
	return 0
}

// unusable reports whether the table or a column is missing, or whether the account may not use it.
func unusable(err error) bool {
	return slices.Contains([]uint16{1044, 1049, 1054, 1142, 1143, 1146}, codeOf(err))
}

// ErrDismissed means that the server has closed the connection after an error, as it does for a KILL or a shutdown.
var ErrDismissed = errors.New("the server has ended the session")

// Interruption returns nil if the error of a COMMIT is an answer for the client. Otherwise the connection has failed, or its server
// stops being the primary.
func Interruption(err error) error {
	switch codeOf(err) {
	case packet.CodeConnectionKilled, packet.CodeServerShutdown, packet.CodeSessionKilled:
		return fmt.Errorf("%w: %v", ErrDismissed, err)
	case 0, packet.CodeReadOnly:
		return err
	}
	return nil
}

// setUp frees a connection of the proxy's own from the server's defaults and from init_connect. Waits for locks are short,
// because their ticket would delay a switchover.
func setUp(b *backend.Conn) error {
	if err := b.ReadWithin(queryTimeout); err != nil {
		return err
	}
	_, err := b.RunAll([]string{
		rollback,
		"SET autocommit=1,time_zone='+00:00',sql_mode='STRICT_ALL_TABLES',character_set_results=NULL,sql_select_limit=1000,innodb_lock_wait_timeout=1,lock_wait_timeout=1",
		"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ WRITE",
	})
	return err
}

// reply is an OK packet.
type reply struct {
	packet.OK
	payload []byte
}

// run sends a statement that returns no rows, and reads its answer under the connection's present deadline.
func run(b *backend.Conn, text string) (reply, error) {
	if err := send(b, text); err != nil {
		return reply{}, err
	}
	return readReply(b)
}

// send writes statements without waiting for their answers.
func send(b *backend.Conn, texts ...string) error { return b.Write(queries(b, texts...)) }

func queries(b *backend.Conn, texts ...string) []byte {
	out := make([]byte, 0, 512)
	for _, text := range texts {
		out = packet.AppendQuery(out, b.Caps, text)
	}
	return out
}

func readReply(b *backend.Conn) (r reply, err error) {
	if r.payload, _, err = b.ReadPayload(packet.MaxLoginPacket); err != nil {
		return r, err
	}
	if len(r.payload) > 0 && r.payload[0] == packet.HeadERR {
		return r, backend.ServerError(r.payload)
	}
	r.OK, err = packet.ParseOK(r.payload)
	return r, err
}

// numbers runs a query whose values are all integers.
func numbers(b *backend.Conn, columns int, query string) ([][]int64, error) {
	rows, err := b.Query(query, columns, queryTimeout)
	if err != nil {
		return nil, err
	}
	out := make([][]int64, len(rows))
	for i, row := range rows {
		out[i] = make([]int64, columns)
		for j, value := range row {
			if out[i][j], err = strconv.ParseInt(string(value), 10, 64); err != nil {
				return nil, fmt.Errorf("%s: %w", query, err)
			}
		}
	}
	return out, nil
}
