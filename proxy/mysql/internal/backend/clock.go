package backend

import (
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// No server tells at what time a statement has run. So the proxy sets timestamp to the server's own time just before the
// statement, and the tracker of variables reports the value. A SELECT of it would replace the client's FOUND_ROWS().

const (
	runClock  = "SET SESSION timestamp=DEFAULT"
	serverNow = "@@timestamp"

	// MariaDB 11.8 takes timestamp and last_gtid for one variable, and keeps only the first of them in the list. So a stamp puts
	// timestamp first, and its end brings last_gtid back.
	timeFirst  = "REPLACE(" + tracked + ",_ascii'last_gtid',_ascii'timestamp,last_gtid')"
	timeToGTID = tracked + "=REPLACE(" + tracked + ",_ascii'timestamp',_ascii'last_gtid')"

	trackTime   = tracked + "=IF(LENGTH(" + tracked + ")>1,CONCAT(" + timeFirst + ",_ascii',timestamp'),IF(LENGTH(" + tracked + "),_ascii'*',_ascii'timestamp'))"
	untrackTime = tracked + "=COALESCE(REPLACE(REPLACE(REPLACE(" + tracked + ",_ascii',timestamp',X''),_ascii'timestamp,',X''),_ascii'timestamp',X''),X'')"

	// clockIsFree is false if init_connect or a routine has set another time, or if untrackTime would change the client's own list.
	clockIsFree = "TIMESTAMPDIFF(SECOND,NOW(6),SYSDATE(6))=0 AND LOCATE(_ascii'timestamp'," + tracked + ") IS NOT TRUE"

	codeNeedsPrivilege = 1227
	stateInterrupted   = "70100" // by KILL QUERY or max_statement_time
)

// Clock says what the proxy has done to a connection's timestamp.
type Clock struct {
	// Stamped: the proxy has set timestamp, so the next statement that can see the time needs a ClockChange.
	Stamped bool
	// Time is that value, or "" if the server has not reported it.
	Time string
	// Taken: a trigger or a function has set another value since, which must stay.
	Taken bool
}

// ClockChange holds statements that go directly before a command. The zero value has none.
type ClockChange struct {
	texts  []string
	stamps bool
	// Then is a further statement without rows, whose refusal does no harm, or "".
	Then string
}

// Empty reports whether there is nothing to send.
func (c ClockChange) Empty() bool { return c.texts == nil }

// Stamp returns the change that sets an earlier Clock.Time, or with "" the server's present time. It needs TrackState.
func (b *Conn) Stamp(at string) ClockChange {
	c := ClockChange{stamps: true}
	if at == "" {
		at = serverNow
	}
	switch {
	case b.Tracking.Clock.Stamped:
		c.texts = []string{runClock, "SET SESSION timestamp=" + at}
	case b.MariaDB: // an error would stay in SHOW WARNINGS
		c.texts = []string{"IF @@secure_timestamp=_ascii'NO' AND " + clockIsFree + " THEN SET " + trackTime + ",SESSION timestamp=" + at + "; END IF"}
	default: // MySQL refuses 0.5 before it sets either variable, and the command clears that error
		c.texts = []string{"SET " + trackTime + ",SESSION timestamp=IF(" + clockIsFree + "," + at + ",0.5)"}
	}
	return c
}

// Unstamp returns the change that undoes Stamp. trackers are the proxy's at the time when the server runs that change.
func (b *Conn) Unstamp(trackers packet.Trackers) ClockChange {
	untrack := untrackTime
	if (trackers|b.Tracking.Client)&packet.TrackLastGTID != 0 {
		untrack = timeToGTID
	}
	switch clock := b.Tracking.Clock; {
	case !clock.Stamped:
		return ClockChange{}
	case clock.Taken:
		return ClockChange{texts: []string{"SET " + untrack}}
	}
	return ClockChange{texts: []string{runClock + "," + untrack}}
}

// QueueClock puts a change ahead of the command, which follows at once. ReadClock then reads the answers.
func (b *Conn) QueueClock(c ClockChange) {
	if c.Empty() {
		return
	}
	out := make([]byte, 0, 512)
	for _, text := range c.texts {
		out = packet.AppendQuery(out, b.Caps, text)
	}
	if c.Then != "" {
		out = packet.AppendQuery(out, b.Caps, c.Then)
	}
	b.Queue(out)
}

// ReadClock consumes the answers to QueueClock. It returns the command's time, or "" if that is unknown.
func (b *Conn) ReadClock(c ClockChange) (at string, err error) {
	if c.Empty() {
		return "", nil
	}
	var last []byte
	for range c.texts {
		if last, _, err = b.ReadPayload(packet.MaxLoginPacket); err != nil {
			return "", err
		}
	}
	if err := b.Tracking.Clock.note(last, c.stamps); err != nil {
		return "", brokenAnswer(err)
	}
	if c.Then != "" {
		_, _, err = b.ReadPayload(packet.MaxLoginPacket)
	}
	return b.Tracking.Clock.Time, err
}

// note records the answer to a change.
func (clock *Clock) note(answer []byte, stamps bool) error {
	if len(answer) > 0 && answer[0] == packet.HeadERR {
		e, err := packet.ParseERR(answer)
		if err != nil {
			return err
		}
		interrupted := e.State == stateInterrupted                                 // perhaps after the assignment
		forbidden := e.Code == codeNeedsPrivilege || e.Code == packet.CodeReadOnly // by secure_timestamp, so nothing was ever set
		clock.Stamped, clock.Time = (clock.Stamped || interrupted) && !forbidden, ""
		return nil
	}
	ok, err := packet.ParseOK(answer)
	if err != nil {
		return err
	}
	reported := ok.Status&packet.StatusStateChanged != 0
	*clock = Clock{Stamped: stamps && (clock.Stamped || reported)}
	if !stamps || !reported {
		return nil
	}
	changes, _, err := packet.CutChanges(answer, 0)
	if strings.Trim(changes.Timestamp, "0123456789.") == "" { // it becomes a part of a statement
		clock.Time = changes.Timestamp
	}
	return err
}

// RunClock undoes Stamp between two commands, under the connection's deadline.
func (b *Conn) RunClock() error {
	c := b.Unstamp(b.Tracking.Proxy)
	b.QueueClock(c)
	_, err := b.ReadClock(c)
	return err
}
