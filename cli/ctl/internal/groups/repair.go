package groups

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
)

// RepairServer asks for a repair, waits for its restart if it has one, and says what was done.
func RepairServer(ctx context.Context, a *app.App, group, address, kind string) (string, error) {
	var answer api.RepairAnswer
	err := a.Conn.Write(ctx, 0, api.ServerRepair, api.RepairRequest{ID: rand.Text(), Address: address, Kind: kind}, &answer)
	if exit.APICode(err) == api.UnknownRequest {
		return "", api.Errorf(api.UpgradeFirst, "the leading keeper knows no repairs: upgrade the keepers")
	}
	if err == nil && answer.Restart != "" {
		r := &rollingRestart{app: a, Group: group, limit: repairWait}
		r.say("restarting %s under a new server_uuid", address)
		err = r.awaitRestart(ctx, address, answer.Restart)
	}
	return answer.Done, err
}

// repairWait bounds the wait for a server's restart.
const repairWait = 2 * time.Hour
