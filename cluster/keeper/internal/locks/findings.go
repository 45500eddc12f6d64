package locks

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// lastingMS is how long one holder must block others before that is a finding.
const lastingMS = 10_000

// longQueue is the number of waiting sessions from which an application is likely to run out of connections.
const longQueue = 10

// Findings returns one finding for each server with a lasting queue. It leaves a global lock and a commit that waits to
// the findings about commits.
func (h *Holders) Findings() (list []api.Finding) {
	for _, holder := range h.last.Load().Holders {
		if holder.BlocksMS < lastingMS || holder.Lock == api.LockGlobal || holder.State == api.HolderInternal {
			continue
		}
		i := slices.IndexFunc(list, func(f api.Finding) bool { return f.Subject == holder.Server })
		if i < 0 {
			f := finding.LockQueue.About(holder.Server, "server %s of host group %s: %s", holder.Server, holder.HostGroup, describe(holder))
			f.Group = holder.HostGroup
			i = len(list)
			list = append(list, advise(f, holder))
		} else {
			list[i].Text += "; " + describe(holder)
		}
		list[i] = list[i].With(ending(holder)...)
		if holder.Waiting >= longQueue && !holder.Applier {
			list[i].Severity = api.SeverityCritical
		}
	}
	return list
}

func seconds(ms int64) time.Duration { return time.Duration(ms/1000) * time.Second }

// quoted keeps a name that a user chose apart from the sentence. A backtick would begin a command there.
func quoted(name string) string { return strings.ReplaceAll(fmt.Sprintf("%q", name), "`", `\x60`) }

func describe(h api.LockHolder) string {
	waiters := display.Count(h.Waiting, "session waits", "sessions wait")
	switch {
	case h.Applier && h.Waiting == 1:
		waiters = "replication waits"
	case h.Applier:
		waiters += ", replication among them,"
	}
	lock, held := "a "+h.Lock+" lock", "held"
	if h.Object != "" {
		lock += " on " + quoted(h.Object)
	}
	if h.Guess {
		held = "perhaps held"
	}
	return fmt.Sprintf("%s for %s, %s by %s", waiters, lock, held, who(h))
}

func who(h api.LockHolder) string {
	switch {
	case h.State == api.HolderUnknown:
		return "a session that the server does not show"
	case h.State == api.HolderPrepared:
		return fmt.Sprintf("a prepared XA transaction that is %s old", seconds(h.TransactionMS))
	case h.Thread == 0:
		return "a transaction that the server rolls back"
	}
	session := fmt.Sprintf("connection %d of %s from %s", h.Thread, quoted(h.User), h.Client)
	if h.Proxy != "" {
		session = fmt.Sprintf("session %d of %s from %s through proxy %s", h.Session, quoted(h.User), h.Client, h.Proxy)
	}
	session += fmt.Sprintf(", %s for %s", h.State, seconds(h.ForMS))
	if h.TransactionMS > 0 {
		session += fmt.Sprintf(" in a transaction that is %s old", seconds(h.TransactionMS))
	}
	return session
}

func advise(f api.Finding, h api.LockHolder) api.Finding {
	switch {
	case h.State == api.HolderPrepared:
		return f.Advise("XA RECOVER lists it. Have its transaction manager end it with XA COMMIT or XA ROLLBACK.")
	case h.State == api.HolderEnding:
		return f.Advise("Wait until its rollback ends. A restart of the server would only repeat the rollback.")
	case h.State == api.HolderUnknown, h.Guess:
		return f.Advise("Find the holder with `zeroctl proxy sessions` or SHOW PROCESSLIST, and end it. MariaDB shows metadata locks only with performance_schema.")
	}
	return f
}

// ending returns the command that ends a holder, if that is certain to be one. A proxy's session is ended by its own id,
// because its server connection may be another client's by the time the command is typed.
func ending(h api.LockHolder) []api.RemedyCommand {
	switch {
	case h.Guess, h.State != api.HolderIdle && h.State != api.HolderRunning:
		return nil
	case h.Proxy != "":
		name, _, _ := strings.Cut(h.Proxy, "~") // a reload lists another process as NAME~ID
		return []api.RemedyCommand{finding.Zeroctl("proxy", "sessions", "kill", fmt.Sprint(h.Session), "--proxy", name, "--reason", "holds a lock")}
	}
	return []api.RemedyCommand{finding.SQL(h.Server, fmt.Sprint("KILL CONNECTION ", h.Thread))}
}
