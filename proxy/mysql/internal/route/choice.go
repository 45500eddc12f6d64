package route

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// Choice is the replica for one read.
type Choice struct {
	replica *replica
	want    *sample // of the primary
}

// Address is the replica's.
func (c Choice) Address() string { return c.replica.address }

// DefaultsSince is when the replica's current global settings were first seen. An older connection may have former ones.
func (c Choice) DefaultsSince() lease.Instant { return lease.Instant(c.replica.defaultsSince.Load()) }

// Admit returns None if the read may run on a connection. A replica can restart with less than it had, so its position
// counts only if it was read after the connection was opened. An answer on that connection then comes from the same process.
func (c Choice) Admit(conn *Conn) Reason { return c.replica.reach(c.want.position, conn.Opened) }

// Vouch returns None if the client may see the rows that the replica has sent. list is the keepers' latest.
//
// A lossless failover keeps whatever a recorded replica has received (R27). Another replica may be alone with a
// transaction, so its rows wait until a recorded replica has all that the primary has sent by now.
func (c Choice) Vouch(list *List) Reason {
	g := c.replica.generation
	if why := g.admits(list); why != None {
		return why
	}
	i := slices.IndexFunc(list.Servers, func(s api.ReadServer) bool { return identity{s.Address, s.ServerID} == c.replica.identity })
	switch {
	case i < 0 || list.Servers[i].Unfit != "":
		return NoReplica
	case list.Servers[i].Recorded:
		return None
	}
	recorded := g.recordedReplica(list)
	if recorded == nil {
		return Doubt
	}
	sent, why := g.ask(true)
	if why != None {
		return why
	}
	if recorded.reach(sent.position, 0) != None {
		return Doubt
	}
	return None
}

// Lose notes that the replica could not be reached. No read tries it until a probe has succeeded.
func (c Choice) Lose(err error) { c.replica.fail(Lost, "it does not answer: "+err.Error()) }

// Silent reports whether the replica has stopped answering, and asks it again for the next call. A read on a host that
// hangs or has vanished would otherwise wait for hours.
func (c Choice) Silent() bool {
	p := c.current()
	silent := p.silent.Load()
	p.poller.join(nil, false)
	return silent
}

// LastAnswer returns when the replica last answered a question, and whether it has left a later one unanswered.
func (c Choice) LastAnswer() (at time.Time, silent bool) {
	p := c.current()
	heard := lease.Instant(max(p.heard.Load(), c.replica.heard.Load()))
	return time.Now().Add(-lease.Since(heard)), p.silent.Load()
}

// current returns the replica in the latest generation, because a read outlasts a switch.
func (c Choice) current() *replica {
	return c.replica.generation.router.current().replica(&api.ReadServer{Address: c.replica.address, ServerID: c.replica.serverID})
}
