package backend

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const (
	// StatusANSIQuotes is MariaDB's flag for the sql_mode ANSI_QUOTES.
	StatusANSIQuotes uint16 = 1 << 15
	// ModeFlags are the status flags that follow sql_mode. Connectors quote by them.
	ModeFlags = packet.StatusNoBackslashEscapes | StatusANSIQuotes
	// SessionFlags are the status flags that describe a session's settings.
	SessionFlags = packet.StatusAutocommit | ModeFlags
)

// Ping returns the server's answer to COM_PING, and its payload.
func (b *Conn) Ping() (packet.OK, []byte, error) {
	if err := b.Write([]byte{1, 0, 0, 0, packet.ComPing}); err != nil {
		return packet.OK{}, nil, err
	}
	return b.readPing()
}

func (b *Conn) readPing() (packet.OK, []byte, error) {
	payload, _, err := b.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return packet.OK{}, nil, err
	}
	b.Settle()
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		return packet.OK{}, nil, ServerError(payload)
	}
	ok, err := packet.ParseOK(payload)
	return ok, payload, err
}

// AwaitInitConnect reads the status of a new connection. A server runs init_connect after the OK of
// the login, so only the next answer describes the session.
func (b *Conn) AwaitInitConnect() error {
	t := b.NewBatch()
	t.awaitInitConnect()
	t.mendAutocommitFlag()
	return t.run()
}

func (t *Batch) awaitInitConnect() {
	b := t.Conn
	t.add([]byte{1, 0, 0, 0, packet.ComPing}, func() error {
		ok, payload, err := b.readPing()
		if err != nil {
			return fmt.Errorf("first command after the login: %w", err)
		}
		b.Status = ok.Status & SessionFlags // a transaction of init_connect must not spare the first write its ticket
		changes, err := changesOf(payload)
		b.Welcome.Changes = append(b.Welcome.Changes, changes...)
		return err
	})
}

const codePasswordExpired = 1820 // ER_MUST_CHANGE_PASSWORD

const mendAutocommit = "SET autocommit=1,autocommit=@@autocommit" // the server reads the old value first

// MendAutocommitFlag makes b.Status true. MySQL begins each session with the flag on, whatever its default, until the variable changes.
func (b *Conn) MendAutocommitFlag() error {
	t := b.NewBatch()
	t.mendAutocommitFlag()
	return t.run()
}

func (t *Batch) mendAutocommitFlag() {
	if t.Conn.MySQL8 {
		t.Exec(mendAutocommit, t.Conn.noteExpiry)
	}
}

// noteExpiry takes the answer to mendAutocommit.
func (b *Conn) noteExpiry(err error) error {
	if e, refused := errors.AsType[*packet.Error](err); refused && e.Code == codePasswordExpired {
		b.Expired = true // the client may log in to change it
	} else if err != nil {
		return fmt.Errorf("ask for autocommit: %w", err)
	}
	return nil
}
