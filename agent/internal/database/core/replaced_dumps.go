package core

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
)

// When a replica connects again, the server tells its former dump thread to end. A thread that writes to a full socket, as
// after the replica's power cut, ends only with net_write_timeout or KILL CONNECTION. Until then it counts as acknowledging.
// MariaDB keeps that thread registered, and lets the new one wait. MySQL gives the registration to the new one.

// DumpThread is a dump thread whose replica has given its server_uuid.
type DumpThread struct {
	Session      Killed
	UUID         string
	Acknowledges bool
}

// replacedDump is a dump thread that has lost its registration to a later connection of its replica.
type replacedDump struct {
	DumpThread
	replica Reader
}

// dumpOwners remembers whose the dump threads are, because a later connection that ends leaves no registration.
type dumpOwners struct {
	mu      sync.Mutex
	byUUID  map[string]Reader
	settled string // the count and the registrations at the last reading, if it found no replaced thread
}

func registeredReader(row Record) Reader {
	return Reader{ServerID: row["Server_id"], Host: net.JoinHostPort(row["Host"], row["Port"])}
}

// replaced picks from threads, which has the newest first. A thread is not replaced if its replica was never seen registered,
// or if another server has registered with its server_id: it may be a stranger's (R28).
func (o *dumpOwners) replaced(threads []DumpThread, registered []Record) (found []replacedDump) {
	o.mu.Lock()
	defer o.mu.Unlock()
	owners, unmatched, holders := map[string]Reader{}, map[string]int{}, map[string]string{}
	for _, t := range threads {
		owners[t.UUID] = o.byUUID[t.UUID]
	}
	for _, row := range registered {
		uuid := row["Replica_UUID"]
		owners[uuid], holders[row["Server_id"]] = registeredReader(row), uuid
		unmatched[uuid]++
	}
	o.byUUID = owners
	for _, t := range threads {
		owner := owners[t.UUID]
		holder, held := holders[owner.ServerID]
		switch {
		case unmatched[t.UUID] > 0:
			unmatched[t.UUID]--
		case owner.ServerID != "" && (!held || holder == t.UUID):
			found = append(found, replacedDump{t, owner})
		}
	}
	return found
}

// swapSummary stores a summary, and returns the one before.
func (o *dumpOwners) swapSummary(summary string) (before string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before, o.settled = o.settled, summary
	return before
}

func (s *Server) replacedDumps(ctx context.Context, c *Session) ([]replacedDump, error) {
	threads, err := c.dialect.DumpThreads(ctx, c)
	if err != nil || len(threads) == 0 {
		return nil, err
	}
	registered, err := c.dialect.Replicas(ctx, c) // read second, because a replica registers before its dump begins
	if err != nil {
		return nil, err
	}
	return s.dumpOwners.replaced(threads, registered), nil
}

// replacedDumpsIfChanged spares a server with many clients the list of its threads while no replica comes or goes.
func (s *Server) replacedDumpsIfChanged(ctx context.Context, c *Session, acknowledging int, registered []Record) (found []replacedDump, err error) {
	summary := fmt.Sprint(acknowledging, registered)
	if s.dumpOwners.swapSummary("") != summary || acknowledging > len(registered) {
		found, err = s.replacedDumps(ctx, c)
	}
	if err == nil && len(found) == 0 {
		s.dumpOwners.swapSummary(summary)
	}
	if ErrNumber(err) == NumTableAccess {
		return nil, nil // the missing grant has its own alarm, and strangers must still be found
	}
	return found, err
}

// EndReplacedDumps ends the replication account's former dump threads, whose replicas have connected again.
func (s *Server) EndReplacedDumps(ctx context.Context) (killed int, err error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	dumps, err := c.dialect.StuckDumps(ctx, c)
	if err != nil {
		return 0, err
	}
	replaced, err := s.replacedDumps(ctx, c)
	if err != nil {
		return 0, err
	}
	for _, d := range replaced {
		dumps = append(dumps, d.Session)
	}
	dumps = slices.DeleteFunc(dumps, func(d Killed) bool { return d.User != s.Cfg.ReplicationUser })
	return len(dumps), c.Kill(ctx, dumps)
}
