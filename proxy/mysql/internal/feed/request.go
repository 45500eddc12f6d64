package feed

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/gtid"
)

// passedOn are the only user variables that reach the dump's connection.
var passedOn = []string{
	"master_binlog_checksum", "source_binlog_checksum", "slave_connect_state", "slave_until_gtid", "slave_gtid_until_before_gtids",
}

const (
	nonBlocking = 1 // the flag that ends a dump at the end of the log
	knowsGTIDs  = 4 // the @mariadb_slave_capability from which MariaDB sends GTID events
	maxFileName = 512

	minHeartbeat = 10 * time.Millisecond
	// maxHeartbeat holds even if the reader wants none. An idle dump thread notices a closed connection only when it writes, and
	// the reader's next dump does not end it, because that has another server_id.
	maxHeartbeat = time.Second
)

// Variables are the user variables that shape a dump. NULL ones are left out.
type Variables map[string]string

// ReadVariables asks the client's own connection, so that it does not matter how the client has set them.
func ReadVariables(b *backend.Conn, timeout time.Duration) (Variables, error) {
	names := slices.Concat(passedOn, []string{
		"master_heartbeat_period", "source_heartbeat_period", "mariadb_slave_capability", "rpl_semi_sync_slave", "rpl_semi_sync_replica", "slave_uuid",
	})
	var columns []string
	for _, name := range names {
		columns = append(columns, "CAST(CONCAT(ISNULL(@"+name+"),IFNULL(CONVERT(@"+name+" USING ascii),_ascii'')) AS BINARY)")
	}
	row, err := b.QueryRow("SELECT "+strings.Join(columns, ",")+" LIMIT 1", len(names), timeout)
	if err != nil {
		return nil, fmt.Errorf("read the reader's variables: %w", err)
	}
	v := Variables{}
	for i, name := range names {
		if value, set := strings.CutPrefix(string(row[i]), "0"); set {
			v[name] = value
		}
	}
	return v, nil
}

// number is 0 for a text that is no number, as on the server.
func (v Variables) number(name string) int64 {
	n, _ := strconv.ParseFloat(v[name], 64)
	return int64(min(n, 1<<62))
}

// statement prepares the dump's connection.
//
// R41: the dump never acknowledges and has no replica's UUID, even if init_connect sets those variables.
// The strict mode makes MariaDB refuse a GTID that its log passes over, as after a rewind.
func (v Variables) statement(heartbeat time.Duration) string {
	text := fmt.Sprintf("SET @rpl_semi_sync_slave=0,@rpl_semi_sync_replica=0,@slave_uuid=UUID(),@replica_uuid=@slave_uuid,"+
		"@slave_gtid_strict_mode=1,@mariadb_slave_capability=%d,net_write_timeout=%.0f,@master_heartbeat_period=%d,@source_heartbeat_period=%[3]d",
		knowsGTIDs, maxHold.Seconds(), min(cmp.Or(heartbeat, maxHeartbeat), maxHeartbeat).Nanoseconds())
	for _, name := range passedOn {
		if value, set := v[name]; set {
			text += fmt.Sprintf(",@%s=_ascii X'%x'", name, value)
		}
	}
	return text
}

// request is a dump command with its variables.
type request struct {
	command  []byte
	idAt     int // where command has the server_id
	serverID uint32

	from   place    // the zero place if GTIDs alone decide, or if the dump starts with the oldest file
	has    gtid.Set // what the reader says that it has
	finite bool     // the server ends the dump by itself

	heartbeat time.Duration // 0: none
	checksum  bool          // the events before the first format description have one
	semiSync  bool          // the reader expects semi-sync's two bytes before each event
	plain     bool          // the reader does not know MariaDB's events
}

// parseRequest reads COM_BINLOG_DUMP or COM_BINLOG_DUMP_GTID.
func parseRequest(command []byte, v Variables, mariaDB bool) (request, error) {
	q, c := request{command: slices.Clone(command)}, cursor{rest: command}
	byGTID := c.number(1) == packet.ComBinlogDumpGTID
	if !byGTID {
		q.from.offset = c.number(4)
	}
	flags := c.number(2)
	q.idAt = len(command) - len(c.rest)
	q.serverID = uint32(c.number(4))
	state, connects := v["slave_connect_state"]
	switch {
	case byGTID:
		q.from = place{string(c.take(c.number(4))), c.number(8)}
		if len(c.rest) > 0 && c.number(4) > 0 {
			q.has = c.set()
		}
	case mariaDB && connects:
		q.from = place{}
		q.has, _ = gtid.Parse(state) // the set has the error
	default:
		q.from.file = string(c.rest)
	}
	q.from.file, _, _ = strings.Cut(q.from.file, "\x00") // as the server reads it
	switch {
	case c.bad || len(q.from.file) > maxFileName:
		return q, packet.Errorf(packet.CodeMalformed, packet.StateGeneral, "Malformed communication packet: the dump command cannot be read")
	case q.has.Err() != nil:
		return q, refusal("The reader's GTIDs cannot be read: %.200s", q.has.Err())
	case q.from.file == "" && q.from.offset <= firstOffset:
		q.from = place{}
	}
	if q.serverID == 0 { // which means the same to a server, but the server gets another id
		flags |= nonBlocking
		le.PutUint16(q.command[q.idAt-2:], uint16(flags))
	}
	q.finite = flags&nonBlocking != 0 || mariaDB && v["slave_until_gtid"] != ""
	if period := cmp.Or(v.number("source_heartbeat_period"), v.number("master_heartbeat_period")); period > 0 {
		q.heartbeat = max(time.Duration(period), minHeartbeat)
	}
	q.checksum = strings.EqualFold(cmp.Or(v["source_binlog_checksum"], v["master_binlog_checksum"]), "CRC32")
	q.semiSync = v.number("rpl_semi_sync_slave") != 0 || !mariaDB && v.number("rpl_semi_sync_replica") != 0
	q.plain = mariaDB && v.number("mariadb_slave_capability") < knowsGTIDs
	return q, nil
}
