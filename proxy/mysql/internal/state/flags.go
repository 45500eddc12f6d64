package state

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// startFlags holds autocommit and the quoting modes of a session before its first statement. A client acts on the flags
// that it was told, so a new server connection must not change them unnoticed.
type startFlags struct {
	flags   uint16
	fixed   uint16 // the flags that every connection gets, whatever its server and init_connect say
	told    bool   // the client has got the flags; false while its login waits for a server connection
	guessed bool   // no server of the host group had greeted this proxy by then
}

// Presume gives a session without a server connection the flags that the primary of its host group is expected to have.
// guessed means that they are only a server's defaults, because the proxy has not seen that primary's greeting.
func (s *State) Presume(group string, flags uint16, guessed bool) {
	s.group, s.status, s.start = group, flags, startFlags{flags: flags, told: true, guessed: guessed}
}

// SetFlagsTold records whether the client has got the OK of its login or reset. Until then a server may still decide the flags.
func (s *State) SetFlagsTold(told bool) { s.start.told = told }

// FlagsTold reports what SetFlagsTold has recorded. Presume sets it too.
func (s *State) FlagsTold() bool { return s.start.told }

// ForceFlags gives the flags in mask their values, on b and on all later connections of the session. b may be nil.
func (s *State) ForceFlags(b *backend.Conn, mask, flags uint16) error {
	was := s.status
	s.start.fixed |= mask
	s.start.flags = s.start.flags&^mask | flags&mask
	s.status = s.status&^mask | flags&mask
	if b == nil {
		return nil
	}
	b.Status = was
	if err := b.ReadWithin(s.cfg.SetupTimeout); err != nil {
		return err
	}
	return s.Restorer(b).setFlags(mask, flags)
}

// readFlags makes the Status of a new connection current. A reset undoes init_connect, so a session that was reset repeats it.
func (rs Restorer) readFlags() error {
	b := rs.conn
	if rs.state.wasReset {
		if err := b.Reset(rs.state.cfg.SetupTimeout); err != nil {
			return fmt.Errorf("repeat the session's reset: %w", err)
		}
		b.Tracking = backend.Tracking{}
	} else if b.StatusKnown {
		return nil
	}
	return b.AwaitInitConnect()
}

// restoreFlags gives a new connection the flags that the session started with.
func (rs Restorer) restoreFlags(noAutocommit bool) error {
	s := rs.state
	atLogin := rs.conn.LoginStatus
	if err := rs.readFlags(); err != nil {
		return err
	}
	if err := rs.restoreDefaults(); err != nil {
		return err
	}
	if rs.conn.Expired && noAutocommit { // the flag stays wrong, and a move would turn autocommit on
		s.pin("it logged in with an expired password")
	}
	mask := s.start.fixed
	switch {
	case s.connected:
		mask = backend.ModeFlags // replayOn sets the current autocommit
	case s.start.told:
		// The server is not as presumed. A flag that init_connect has changed stays, as on a direct connection.
		wrong := (s.start.flags ^ atLogin) & (s.start.flags ^ rs.conn.Status) & backend.SessionFlags &^ mask
		if wrong != 0 && s.start.guessed {
			return ErrUnmovable(s.group, "it logged in before this proxy had reached a server, and was told another autocommit or sql_mode")
		}
		mask |= wrong
	}
	return rs.setFlags(mask, s.start.flags)
}

// setFlags sets the flags in mask on a connection whose Status is current. It changes no other part of sql_mode.
func (rs Restorer) setFlags(mask, flags uint16) error {
	b := rs.conn
	if !b.MariaDB {
		mask &^= backend.StatusANSIQuotes
	}
	differing := (b.Status ^ flags) & mask
	if differing == 0 {
		return nil
	}
	var texts []string
	if differing&packet.StatusNoBackslashEscapes != 0 {
		texts = append(texts, setMode("NO_BACKSLASH_ESCAPES", flags&packet.StatusNoBackslashEscapes != 0))
	}
	if differing&backend.StatusANSIQuotes != 0 {
		texts = append(texts, setMode("ANSI_QUOTES", flags&backend.StatusANSIQuotes != 0))
	}
	if differing&packet.StatusAutocommit != 0 {
		texts = append(texts, setAutocommit(flags&packet.StatusAutocommit != 0))
	}
	_, err := b.RunAll(texts)
	if e, refused := errors.AsType[*packet.Error](err); refused {
		return ErrUnmovable(rs.state.group, fmt.Sprintf("the server refuses the session's autocommit or sql_mode: %v", e))
	}
	if err != nil {
		return fmt.Errorf("set autocommit or sql_mode: %w", err)
	}
	if (b.Status^flags)&mask != 0 { // a combined mode, such as ANSI, brings its parts back
		return ErrUnmovable(rs.state.group, "the server's sql_mode reads quotes otherwise than the session was told")
	}
	return nil
}

func setAutocommit(on bool) string {
	if on {
		return "SET autocommit=1"
	}
	return "SET autocommit=0"
}

// setMode returns the statement that adds a mode to the session's sql_mode, or removes it.
func setMode(mode string, on bool) string {
	if on {
		return "SET sql_mode=TRIM(LEADING ',' FROM CONCAT(@@sql_mode,'," + mode + "'))"
	}
	return "SET sql_mode=TRIM(BOTH ',' FROM REPLACE(CONCAT(',',@@sql_mode,','),'," + mode + ",',','))"
}
