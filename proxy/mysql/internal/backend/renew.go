package backend

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// COM_RESET_CONNECTION checks no account, and leaves the database. COM_CHANGE_USER mends both. It still leaves
// FOUND_ROWS() and the role, and it undoes init_connect and the settings that capabilities stand for.

const (
	// unusualQuery has a row if a connection needs more than COM_CHANGE_USER. Otherwise it sets FOUND_ROWS() to 0.
	unusualQuery = "SELECT 1 FROM DUAL WHERE LENGTH(@@global.init_connect) OR @@session_track_state_change OR LENGTH(@@session_track_transaction_info)>3"
	orRole       = " OR LENGTH(CURRENT_ROLE())"
	orMySQLRole  = orRole + ">4" // longer than NONE, because a role is quoted
	noRowsQuery  = "SELECT 1 FROM DUAL WHERE 0"

	initConnectQuery = "SELECT CAST(@@global.init_connect AS BINARY),CAST(" + tracksGTID + " AS BINARY) LIMIT 1"
	questionsQuery   = "SHOW SESSION STATUS LIKE 'Questions'"
)

var (
	errOtherInitConnect = errors.New("init_connect has changed since the connection was opened")
	errOtherChallenge   = errors.New("the server has not repeated the challenge of the connection's earlier logins")
)

// reuse is what Renew needs to know of a connection's first login.
type reuse struct {
	auth        Authentication
	repeats     bool   // the server has answered COM_CHANGE_USER with the challenge of the login before, and no other
	unusual     bool   // it has init_connect, a role or trackers
	tracksGTID  bool   // MariaDB reports last_gtid by default
	initConnect string // the server's
	initialized bool   // the server ran initConnect, from which a privilege exempts

	defaultsQuery   string // see ReadDefaults
	defaults        string // its latest answer, until that is used or outdated
	defaultsRefusal error  // of the latest AskDefaults
}

// survey prepares a connection for Renew. It must come before any other statement. After a refusal, as for an expired
// password, no other session gets the connection.
func (t *Batch) survey() {
	b, r := t.Conn, &t.Conn.reuse
	b.Private = !b.Tracks() // the proxy does not know what such a server keeps
	t.Query(initConnectQuery, 2, func(rows [][][]byte, refusal error) error {
		if row, refusal := OnlyRow(rows, refusal); refusal != nil {
			b.Private = true
		} else {
			r.unusual, r.initConnect, r.tracksGTID = len(row[0]) > 0, string(row[0]), b.MariaDB && string(row[1]) == "1"
		}
		return nil
	})
	t.Query(questionsQuery, 2, func(rows [][][]byte, refusal error) error {
		switch row, refusal := OnlyRow(rows, refusal); {
		case r.initConnect == "":
		case refusal != nil:
			b.Private = true
		default:
			r.initialized = string(row[1]) != "2" // these two statements
		}
		return nil
	})
	t.Query(noRowsQuery, 1, func(_ [][][]byte, refusal error) error {
		b.Private = b.Private || refusal != nil
		return nil
	})
}

// Reset makes the server end the session's transaction, locks, temporary tables and prepared statements.
func (b *Conn) Reset(timeout time.Duration) error {
	if err := b.ReadWithin(timeout); err != nil {
		return err
	}
	b.reuse.defaults = ""
	return b.command(packet.ComResetConnection)
}

// Renew logs in again, with the password of the first login, and leaves the connection like a new one. b.Status is
// then current. With track, Renew may turn the usual trackers on. check is that of Begin. After an error the connection is unusable.
func (b *Conn) Renew(p Login, track bool, check func(*Batch), timeout time.Duration) error {
	defer func() { b.LoginStatus, b.StatusKnown = b.Status, true }()
	if err := b.ReadWithin(timeout); err != nil {
		return err
	}
	b.Tracking, b.Values, b.Stmts, b.LoginSettings = Tracking{}, nil, nil, ""
	if !b.reuse.unusual {
		if done, err := b.renewUsual(p, track, check); done || err != nil {
			return err
		}
		b.reuse.unusual, b.reuse.defaults = true, ""
	}
	if _, err := b.RunAll([]string{"SET ROLE NONE"}); err != nil { // the login then sets the account's default role
		return fmt.Errorf("clear the role: %w", err)
	}
	if err := b.changeUser(p, nil); err != nil {
		return err
	}
	checks := b.NewBatch()
	check(checks)
	if err := checks.run(); err != nil {
		return err
	}
	row, err := b.QueryRow(initConnectQuery, 2, timeout)
	if err != nil {
		return fmt.Errorf("read init_connect: %w", err)
	}
	if string(row[0]) != b.reuse.initConnect {
		return errOtherInitConnect
	}
	if _, err := b.RunAll(b.capabilitySettings()); err != nil {
		return err
	}
	if _, err := b.Query(noRowsQuery, 1, timeout); err != nil {
		return err
	}
	if b.reuse.initialized {
		if err := b.runInitConnect(p.Caps&packet.CapMultiStmts != 0); err != nil {
			return fmt.Errorf("run init_connect: %w", err)
		}
	}
	return b.AwaitInitConnect()
}

// renewUsual is Renew in few round trips. It reports false if the connection turns out to need more.
func (b *Conn) renewUsual(p Login, track bool, check func(*Batch)) (done bool, _ error) {
	query, first := unusualQuery, b.capabilitySettings()
	var settings []string
	trackers, own := "SET session_track_state_change=ON", packet.Trackers(0)
	switch {
	case b.reuse.tracksGTID:
		query, own = query+orRole+" OR NOT "+tracksGTID, packet.TrackLastGTID
	case b.MariaDB:
		query, trackers = query+orRole+" OR "+tracksGTID, trackers+addGTID
	}
	if b.MySQL8 {
		query += orMySQLRole
		settings = append(settings, mendAutocommit)
	}
	if track {
		settings = append(settings, trackers)
		b.Tracking = Tracking{Proxy: b.UsualTrackers(), Client: own}
	}
	checks := b.NewBatch()
	check(checks)
	out := checks.out
	for _, text := range first {
		out = packet.AppendQuery(out, b.Caps, text)
	}
	if b.reuse.defaultsQuery != "" {
		out = packet.AppendQuery(out, b.Caps, b.reuse.defaultsQuery)
	}
	out = packet.AppendQuery(out, b.Caps, query+" LIMIT 1")
	for _, text := range settings {
		out = packet.AppendQuery(out, b.Caps, text)
	}
	if err := b.changeUser(p, out); err != nil {
		return false, err
	}
	if err := inTurn(checks.reads); err != nil {
		return false, err
	}
	_, err := b.readAll(first, nil)
	if err == nil && b.reuse.defaultsQuery != "" {
		b.reuse.defaults, err = b.readValue()
	}
	if err != nil {
		return false, err
	}
	_, rows, err := b.ReadRows(1)
	if err == nil {
		_, err = b.readAll(settings, nil)
	}
	if len(rows) > 0 {
		b.Tracking = Tracking{}
	} else if err == nil {
		err = inTurn(checks.then)
	}
	return len(rows) == 0, err
}

// changeUser repeats the login, for which the server sends a challenge. It then sends the commands in then. The caller reads their answers.
func (b *Conn) changeUser(p Login, then []byte) error {
	defer b.Settle()
	a := &b.reuse.auth
	r := packet.HandshakeResponse{Caps: b.Caps, Collation: uint16(p.Collation), User: p.User, Database: p.Database, Attrs: p.Attrs}
	if p.ChangedTo != nil {
		r.Collation = *p.ChangedTo
	}
	logIn := b.logInByTurns
	if b.reuse.repeats {
		logIn = b.logInAtOnce
	}
	status, err := logIn(packet.AppendPacket(nil, 0, packet.AppendChangeUser(nil, r)), then)
	b.Status, b.Welcome = status&SessionFlags, a.welcome
	return err
}

// logInByTurns waits for each challenge, and notes whether the next login can do without that.
func (b *Conn) logInByTurns(changeUser, then []byte) (status uint16, err error) {
	if err := b.Write(changeUser); err != nil {
		return 0, fmt.Errorf("send change user: %w", err)
	}
	a := &b.reuse.auth
	before := a.salt
	if status, err = a.Run(&b.Link); err != nil {
		return 0, err
	}
	b.reuse.repeats = a.answers == 1 && a.Plugin == packet.PluginNative && bytes.Equal(a.salt, before)
	if then != nil {
		err = b.Write(then)
	}
	return status, err
}

// logInAtOnce sends the answer ahead of its challenge, so that the whole renewal takes one round trip. MariaDB keeps one
// challenge of mysql_native_password for the life of a connection. The server still checks the account.
func (b *Conn) logInAtOnce(changeUser, then []byte) (status uint16, err error) {
	a := &b.reuse.auth
	answer, err := a.response()
	if err != nil {
		return 0, err
	}
	const answerSeq = 2 // after the command and the challenge
	if err := b.Write(append(packet.AppendPacket(changeUser, answerSeq, answer), then...)); err != nil {
		return 0, fmt.Errorf("send change user: %w", err)
	}
	payload, _, err := b.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return 0, fmt.Errorf("read answer to change user: %w", err)
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		return 0, ServerError(payload)
	}
	if c, err := packet.ParseAuthSwitch(payload); err != nil || c.Plugin != a.Plugin || !bytes.Equal(c.Salt, a.salt) {
		return 0, errOtherChallenge
	}
	if status, err = a.Run(&b.Link); err == nil && a.answers > 0 {
		err = errOtherChallenge
	}
	return status, err
}

// capabilitySettings returns the statements that do what the capabilities did at the first login.
func (b *Conn) capabilitySettings() (texts []string) {
	if b.Caps&packet.CapIgnoreSpace != 0 {
		texts = append(texts, "SET sql_mode=TRIM(LEADING ',' FROM CONCAT(@@sql_mode,',IGNORE_SPACE'))")
	}
	if b.Caps&packet.CapInteractive != 0 {
		texts = append(texts, "SET wait_timeout=@@interactive_timeout")
	}
	return texts
}

// runInitConnect runs init_connect, which may have several statements whatever the client may send.
func (b *Conn) runInitConnect(multi bool) error {
	if err := b.command(packet.ComSetOption, 0, 0); err != nil {
		return err
	}
	if err := b.Write(packet.AppendQuery(nil, b.Caps, b.reuse.initConnect)); err != nil {
		return err
	}
	for more := true; more; {
		payload, _, err := b.ReadPayload(packet.MaxLoginPacket)
		if err != nil {
			return err
		}
		if len(payload) == 0 || payload[0] != packet.HeadOK {
			return fmt.Errorf("%w: it failed, or returned rows", ErrUnsupported) // the server runs it on a new connection
		}
		ok, err := packet.ParseOK(payload)
		if err != nil {
			return err
		}
		more = ok.Status&packet.StatusMoreResults != 0
	}
	if multi {
		return nil
	}
	return b.command(packet.ComSetOption, 1, 0)
}

// command sends a command whose answer is one packet.
func (b *Conn) command(payload ...byte) error {
	defer b.Settle()
	if err := b.Write(packet.AppendPacket(nil, 0, payload)); err != nil {
		return err
	}
	answer, _, err := b.ReadPayload(packet.MaxLoginPacket)
	if len(answer) > 0 && answer[0] == packet.HeadERR {
		return ServerError(answer)
	}
	return err
}
