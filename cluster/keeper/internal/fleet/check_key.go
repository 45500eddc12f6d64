package fleet

import (
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
)

// proxiesFirst lets the proxies fetch a new check key before the servers ask for it.
const proxiesFirst = 5 * time.Second

// CheckKeyDue reports whether the login procedures of a group's servers must ask for its check key. Until then the agents keep
// the procedures without a key, so that a server which had none admits its accounts at once.
func CheckKeyDue(state *fsm.State, g *fsm.HostGroup, now time.Time) bool {
	key := fsm.SecretNamed(state, g.Name+api.CheckKeySuffix)
	return g.Settings.Edition >= accounts.CheckKeyEdition && key != nil && now.Sub(time.Unix(0, key.Created)).Abs() >= proxiesFirst
}
