package mysql

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// start holds the sessionFlags of a session before its first statement. A client acts on the flags
// that it was told, so a new server connection must not change them unnoticed.
type start struct {
	flags   uint16
	fixed   uint16 // the flags that every connection gets, whatever its server and init_connect say
	told    bool   // the client got the flags before any server connection existed
	guessed bool   // no server of the host group had greeted this proxy by then
}

// presume gives a session without a server connection the flags of its primary's latest greeting.
func (s *session) presume() {
	var g ServerGreeting
	if group, ok := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup); ok && group.Greeting != nil {
		g = *group.Greeting
	}
	s.status = g.status()
	s.start = start{flags: s.status, told: true, guessed: g.Version == ""}
}

// fix gives the flags in mask their values, for all of the session's future server connections.
func (s *session) fix(mask, flags uint16) {
	s.start.fixed |= mask
	s.start.flags = s.start.flags&^mask | flags&mask
	s.status = s.status&^mask | flags&mask
}

// begin makes b.Status of a new connection current. A reset undoes init_connect, so a session that was reset repeats it.
func (s *session) begin(b *backend.Conn) error {
	if s.state.wasReset {
		if err := b.Reset(s.srv.cfg.Dialer.Timeout); err != nil {
			return fmt.Errorf("repeat the session's reset: %w", err)
		}
		b.Tracking = backend.Tracking{}
	} else if b.Renewed {
		return nil
	}
	return b.AwaitInitConnect()
}

// align gives a new connection the flags that the session started with.
func (s *session) align(b *backend.Conn) error {
	atLogin := b.Status
	if err := s.begin(b); err != nil {
		return err
	}
	if g := s.group.Greeting; b.Expired && g != nil && g.NoAutocommit { // the flag stays wrong, and a move would turn autocommit on
		s.state.pin("it logged in with an expired password")
	}
	mask := s.start.fixed
	switch {
	case s.connected:
		mask = backend.ModeFlags // restore sets the current autocommit
	case s.start.told:
		// The server is not as presumed. A flag that init_connect has changed stays, as on a direct connection.
		wrong := (s.start.flags ^ atLogin) & (s.start.flags ^ b.Status) & backend.SessionFlags &^ mask
		if wrong != 0 && s.start.guessed {
			return errUnmovable(s.group.Name, "it logged in before this proxy had reached a server, and was told another autocommit or sql_mode")
		}
		mask |= wrong
	}
	return s.adopt(b, mask, s.start.flags)
}

// adopt sets the flags in mask on a connection whose b.status is current. It changes no other part of sql_mode.
func (s *session) adopt(b *backend.Conn, mask, flags uint16) error {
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
		return errUnmovable(s.group.Name, fmt.Sprintf("the server refuses the session's autocommit or sql_mode: %v", e))
	}
	if err != nil {
		return fmt.Errorf("set autocommit or sql_mode: %w", err)
	}
	if (b.Status^flags)&mask != 0 { // a combined mode, such as ANSI, brings its parts back
		return errUnmovable(s.group.Name, "the server's sql_mode reads quotes otherwise than the session was told")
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
