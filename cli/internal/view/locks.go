package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// LockHolder names the holder of a lock: by its proxy's id, or else by the server's.
func LockHolder(h api.LockHolder) string {
	name := fmt.Sprintf("#%d", h.Thread)
	switch {
	case h.State == api.HolderUnknown:
		return "an unknown session"
	case h.Thread == 0:
		name = "a transaction without a session"
	case h.Proxy != "":
		name = fmt.Sprint(h.Session)
	}
	if h.Guess {
		return "perhaps " + name
	}
	return name
}

// LockWaiters counts those who wait for a holder.
func LockWaiters(h api.LockHolder) string {
	if h.Applier {
		return fmt.Sprintf("%d, with replication", h.Waiting)
	}
	return fmt.Sprint(h.Waiting)
}

// SessionLock says whom a session waits for, or how many it blocks. It is empty for any other session.
func SessionLock(holders []api.LockHolder, s api.ClientSession) string {
	var awaited []string
	for _, h := range holders {
		holds := h.Proxy != "" && h.Session == s.ID
		switch {
		case h.Server != s.Server:
		case holds && h.Guess:
			return "may block " + LockWaiters(h)
		case holds:
			return "blocks " + LockWaiters(h)
		case s.State == "running" && slices.Contains(h.Waiters, uint64(s.Thread)):
			awaited = append(awaited, LockHolder(h))
		}
	}
	if awaited == nil {
		return ""
	}
	return "waits for " + strings.Join(awaited, ", ")
}
