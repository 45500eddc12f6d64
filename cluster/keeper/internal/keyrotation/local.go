package keyrotation

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// localGrace is how long local proxies alone may keep an old CA trusted.
const localGrace = time.Hour

func onlyLocal(behind []api.Straggler) bool {
	return len(behind) > 0 && !slices.ContainsFunc(behind, func(s api.Straggler) bool { return s.Accounts == "" })
}

// lateLocals is one leader's wait for the local proxies that lack the new CA.
type lateLocals struct{ since time.Time }

// overdue returns the revocation of those proxies once they have had their time (R46), or nil.
func (l *lateLocals) overdue(behind []api.Straggler) fsm.Command {
	switch {
	case !onlyLocal(behind):
		l.since = time.Time{}
	case l.since.IsZero():
		l.since = time.Now()
	case time.Since(l.since) >= localGrace:
		command := new(fsm.RevokeCredentials)
		for _, s := range behind {
			command.Credentials = append(command.Credentials, fsm.Credential{Key: s.Key})
		}
		return command
	}
	return nil
}
