package feed

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wait"
)

// start sends the dump command to the primary, once the keepers have confirmed which server that is.
func (r *Reader) start(ctx context.Context, q request, v Variables) (_ *stream, err error) {
	opening, cancel := context.WithTimeout(ctx, r.Patience)
	defer cancel()
	now, err := r.Group.openAfter(opening, lease.Now())
	if err != nil {
		if ctx.Err() == nil {
			r.Warn("a reader of the binary log finds no open primary, or no keeper answers", "host_group", r.Gate.Name(), "user", r.User)
		}
		return nil, packet.Errorf(packet.CodeServerShutdown, packet.StateConnectionFailure,
			"Host group %s has had no open primary for %s, or no keeper answers: see zeroctl status, and connect again", r.Gate.Name(), r.Patience)
	}
	b, release, err := r.connect(ctx, now.primary)
	if err != nil {
		return nil, err
	}
	defer func() {
		release()
		if err != nil {
			b.Leave()
		}
	}()
	if q.from != (place{}) && !r.Group.offsets.ours(now.source, r.User, q) {
		return nil, refusal("Offset %d of %.100q may be another server's, because this proxy has not seen it come from the primary %s. "+
			"Start by GTID, or at what SHOW MASTER STATUS or SHOW BINARY LOGS answers through this proxy", q.from.offset, q.from.file, now.primary.Address)
	}
	has := q.has
	if has.IsMariaDB() {
		has = has.Drop(func(id gtid.ID) bool { return id.Seq == 0 }).State()
	} else if !strings.HasPrefix(r.User, site.UserPrefix) { // another site must have nothing more than this one
		has = has.Without(v["slave_uuid"]) // a replica may have writes of its own, such as its provider's heartbeats
	}
	logged, purged, err := r.historyWith(opening, b, now, has)
	if err != nil {
		return nil, err
	}
	if err := b.Exec(v.statement(q.heartbeat), r.Timeout); err != nil {
		return nil, err
	}
	le.PutUint32(q.command[q.idAt:], unusedID(r.ID, now.members))
	if err := b.Write(packet.AppendPacket(nil, 0, q.command)); err != nil {
		return nil, err
	}
	s := &stream{request: q, server: b, offsets: &r.Group.offsets, unnamed: logged.Position(), proof: proof{Reader: r, source: now.source, safe: purged}}
	if q.has.Empty() {
		s.span = &span{source: now.source, user: r.User, serverID: q.serverID}
		s.offsets.add(&s.offsets.read, s.span)
	}
	return s, nil
}

// historyWith returns the primary's history if that includes what the reader has. A server itself would ignore the UUIDs and
// domains that it does not know. A standby may yet get those transactions, as when the reader is the site that has just yielded.
func (r *Reader) historyWith(ctx context.Context, b *backend.Conn, now view, has gtid.Set) (logged, purged gtid.Set, err error) {
	for since := now.source; ; now = r.Group.latest() {
		logged, purged, err = r.history(b)
		switch {
		case err != nil:
			err = fmt.Errorf("read the GTIDs of %s: %w", since.primary.Address, err)
		case now.source != since:
			err = errReplaced
		case logged.Covers(has):
		case !now.standby:
			err = refusal("The reader has transactions that the primary %s lacks (%.200s). An in-place PITR or a failover has given them up, "+
				"or they are not of host group %s. Take a new snapshot", now.primary.Address, has.Minus(logged), r.Gate.Name())
		case wait.Sleep(ctx, watchEvery) && !link.Gone(r.Client.Net):
			continue
		default:
			err = packet.Errorf(packet.CodeServerShutdown, packet.StateConnectionFailure,
				"This site is a standby, and has not yet got %.200s, which the reader has: connect again later", has.Minus(logged))
		}
		return logged, purged, err
	}
}

// unusedID returns a server_id that no server of the group has, because a dump ends any other with its id. An agent that repeats
// an acknowledgement uses its server's id with the highest bit flipped.
func unusedID(id uint32, members []api.Datasource) uint32 {
	for slices.ContainsFunc(members, func(m api.Datasource) bool {
		theirs, err := strconv.ParseUint(m.ServerID, 10, 32)
		return err == nil && uint32(theirs)<<1 == id<<1
	}) {
		id -= 1<<28 + 1 // below the ids of other readers
	}
	return id
}

var owner = regexp.MustCompile(`#\d+`)

// history returns all that the primary has, including the commits that wait, and MySQL's gtid_purged. That set may name
// transactions that no replica ever gets. A commit moves from gtid_owned to gtid_executed, so they are read in that order.
func (r *Reader) history(b *backend.Conn) (logged, purged gtid.Set, err error) {
	read := func(variable string) gtid.Set {
		var row [][]byte
		if err == nil {
			row, err = b.QueryRow("SELECT CAST(@@global."+variable+" AS BINARY) LIMIT 1", 1, r.Timeout)
		}
		if err != nil {
			return gtid.Set{}
		}
		set, _ := gtid.ParseState(owner.ReplaceAllString(string(row[0]), "")) // the set has the error
		return set
	}
	if b.MariaDB {
		logged = read("gtid_binlog_state").Union(read("gtid_slave_pos"))
	} else {
		logged, purged = read("gtid_owned").Union(read("gtid_executed")), read("gtid_purged")
	}
	return logged, purged, errors.Join(err, logged.Err(), purged.Err())
}
