package state

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// MySQL shows every account its session's counters and system variables. It lists user variables only to an account that may read those
// of all sessions, so the host group's own account asks for their names.

// GroupAccount is the host group's own account.
type GroupAccount struct {
	// Query runs a query of one column with it. timeout bounds the login.
	Query func(address, text string, timeout time.Duration) ([][][]byte, error)
	// Warn tells the operator that the account lacks a privilege.
	Warn func(msg string, args ...any)
}

const (
	// mysqlSessionQuery releases the session's locks, as examineQuery does. The casts keep the session's character set out of the answer.
	mysqlSessionQuery = "SELECT CAST(CONCAT_WS(' ',RELEASE_ALL_LOCKS(),LAST_INSERT_ID(),@@sql_select_limit) AS BINARY)," +
		"CAST(IFNULL(DATABASE(),'') AS BINARY),CAST(CURRENT_ROLE() AS BINARY) LIMIT 1"
	// mysqlCountersQuery is a SHOW, because performance_schema omits these counters.
	mysqlCountersQuery = "SHOW SESSION STATUS WHERE Variable_name IN ('Com_create_table','Com_ha_open','Com_prepare_sql','Com_dealloc_sql','Com_set_role') AND Value>0"
	// mysqlSettingsQuery omits the variables that the proxy sets itself, and those that no session can set.
	mysqlSettingsQuery = `SELECT CAST(VARIABLE_NAME AS BINARY) FROM performance_schema.session_variables s
JOIN performance_schema.global_variables g USING(VARIABLE_NAME) WHERE NOT(CAST(s.VARIABLE_VALUE AS BINARY)<=>CAST(g.VARIABLE_VALUE AS BINARY))
AND VARIABLE_NAME NOT IN ('autocommit','session_track_state_change','session_track_transaction_info','character_set_database','collation_database',
'gtid_executed','gtid_owned','gtid_purged','max_allowed_packet','max_user_connections','net_buffer_length') LIMIT 1000`
	mysqlThreadQuery    = "SELECT CAST(PS_CURRENT_THREAD_ID() AS BINARY) LIMIT 1"
	mysqlVariablesQuery = "SELECT VARIABLE_NAME FROM performance_schema.user_variables_by_thread WHERE THREAD_ID=%d LIMIT %d"
)

// inspectMySQL asks a MySQL server about the session.
func (in Inspector) inspectMySQL(account GroupAccount) (found inspection, err error) {
	b := in.conn
	timeout := in.questionTimeout()
	if err := b.ReadWithin(timeout); err != nil {
		return found, err
	}
	if err := in.state.PingForStatus(b); err != nil { // collects a report that no packet has carried yet
		return found, err
	}
	row, err := b.QueryRow(mysqlSessionQuery, 3, timeout)
	if err != nil {
		return found, err
	}
	var limit uint64
	if _, err := fmt.Sscan(string(row[0]), &found.locks, &found.lastInsertID, &limit); err != nil {
		return found, fmt.Errorf("%w: what the session has done: %q", packet.ErrMalformed, row[0])
	}
	found.db = string(row[1])
	if found.locks > 0 {
		return found, nil
	}
	counters, err := b.Query(mysqlCountersQuery, 2, timeout)
	if err != nil {
		return found, err
	}
	if uint64(len(counters)) >= limit {
		return found, fmt.Errorf("%w: sql_select_limit may hide a counter", packet.ErrMalformed)
	}
	for _, counter := range counters {
		n, err := strconv.Atoi(string(counter[1]))
		if err != nil {
			return found, fmt.Errorf("%w: counter %q", packet.ErrMalformed, counter)
		}
		switch string(counter[0]) {
		case "Com_create_table": // of any kind, but the tracker reports each temporary one
			if in.state.changedUnseen {
				found.temporary = n
			}
		case "Com_ha_open":
			found.handlers = n
		case "Com_prepare_sql":
			found.prepared += n
		case "Com_dealloc_sql":
			found.prepared -= n
		case "Com_set_role":
			in.state.keep("role", "SET ROLE "+string(row[2]))
		}
	}
	settings, err := b.Query(mysqlSettingsQuery, 1, timeout)
	if err != nil {
		return found, err
	}
	for _, setting := range settings {
		found.keys = append(found.keys, string(setting[0]))
	}
	return found, in.findUserVariables(account, &found)
}

// findUserVariables adds the session's user variables. If the server does not list them, the session moves with those that its own
// statements have named, unless the tracker has reported a hidden change.
func (in Inspector) findUserVariables(account GroupAccount, found *inspection) error {
	s := in.state
	row, err := in.conn.QueryRow(mysqlThreadQuery, 1, in.questionTimeout())
	if _, refused := errors.AsType[*packet.Error](err); err != nil && !refused {
		return err
	}
	var names [][][]byte
	if err == nil {
		names, err = in.listUserVariables(account, string(row[0]))
	}
	if err == nil {
		for _, name := range names {
			found.keys = append(found.keys, "@"+sqltext.LowerASCII(name[0]))
		}
		return nil
	}
	if s.changedUnseen {
		account.Warn("cannot list the user variables of a session, which therefore cannot move: "+
			"grant the host group's user SELECT on performance_schema.user_variables_by_thread", "host_group", s.group, "error", err)
		s.addPin(s.hiddenCodePin("which may have set user variables, and the host group's user cannot read " +
			"performance_schema.user_variables_by_thread"))
	}
	found.unlisted = true
	for key := range s.records {
		if strings.HasPrefix(key, "@") {
			found.keys = append(found.keys, key)
		}
	}
	return nil
}

// listUserVariables asks for a thread's user variables on a connection of the host group's account.
func (in Inspector) listUserVariables(account GroupAccount, thread string) ([][][]byte, error) {
	id, err := strconv.ParseUint(thread, 10, 64)
	if err != nil {
		return nil, errors.New("performance_schema does not know the session")
	}
	return account.Query(in.conn.Primary.Address, fmt.Sprintf(mysqlVariablesQuery, id, backend.MaxRows+1), in.questionTimeout()) // too many are an error
}
