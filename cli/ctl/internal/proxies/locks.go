package proxies

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// locksOf lists the holders of locks in a host group, or in all. The sessions are of use without them, so a failure only warns.
func locksOf(ctx context.Context, a *app.App, group string) (locks api.Locks) {
	if err := a.Conn.Read(ctx, api.LockList, struct{}{}, &locks); err != nil {
		if code := exit.APICode(err); code != api.UnknownRequest && code != api.Forbidden { // an older keeper gives either
			a.Printer.Warn("who waits for locks is not known: %v", err)
		}
	}
	locks.Holders = slices.DeleteFunc(locks.Holders, func(h api.LockHolder) bool { return group != "" && h.HostGroup != group })
	return locks
}

// lockTable also shows the holders that no proxy has.
func lockTable(t *text.Writer, locks api.Locks) {
	if len(locks.Holders) == 0 {
		return
	}
	t.Title("LOCKS THAT OTHERS WAIT FOR")
	header := []string{"HOLDER", "PROXY", "USER", "CLIENT", "STATE", "FOR", "TRANSACTION", "SERVER", "LOCK", "WAITING", "ON"}
	t.Table(header, lists.Map(locks.Holders, func(h api.LockHolder) []any {
		age := ""
		if h.TransactionMS > 0 {
			age = view.Millis(float64(h.TransactionMS))
		}
		return []any{view.LockHolder(h), h.Proxy, h.User, h.Client, h.State, view.Millis(float64(h.ForMS)), age, h.Server, h.Lock, view.LockWaiters(h), h.Object}
	}))
	if locks.More > 0 {
		t.Line("… and %d more", locks.More)
	}
}
