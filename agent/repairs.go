package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/optionfiles"
	"github.com/zerokeeper/zero/agent/internal/suspend"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// ServeRepairs lets operators correct what the agent keeps about db, which is its Config.Database. It also lets the keepers
// close a primary for a clone. deleteOld deletes the data that clones and rewinds have replaced, and returns the
// directories. Call ServeRepairs before Run.
func ServeRepairs(a *Agent, db *mysql.Server, deleteOld func(context.Context) ([]string, error)) {
	a.reconciler.CloseAlone = func(ctx context.Context) error { return mysql.CloseAlone(ctx, db) }
	Answer(a, api.RepairDatasource, func(ctx context.Context, order api.RepairRequest) (answer api.RepairAnswer, err error) {
		switch order.Kind {
		case api.RepairRebuilt:
			answer.Done, err = "its past filters and failed clones no longer count", a.suspender.AcceptRebuilt(ctx, db)
		case api.RepairCreate:
			answer.Position, err = a.suspender.Create(ctx, db, order.Position)
			if errors.Is(err, suspend.ErrNotFirst) {
				return answer, api.Errorf(api.TaskRefused, "%s stays empty: %v", db.Address(), err)
			}
			return answer, err
		case api.RepairTLS:
			answer.Done, err = "its agent has forgotten the TLS settings of replication", core.ForgetTLS((*database.Server)(db).Shared())
		case api.RepairOldData:
			var dirs []string
			dirs, err = deleteOld(ctx)
			answer.Done = "old data deleted: " + cmp.Or(strings.Join(dirs, ", "), "none")
		default:
			err = fmt.Errorf("its agent knows no repair %.32q", order.Kind)
		}
		if err != nil {
			return answer, api.Errorf(api.TaskRefused, "%s was not repaired: %v", db.Address(), err)
		}
		a.log.Info("an operator has repaired this server", "kind", order.Kind, "result", answer.Done)
		return answer, nil
	}, "kind")
}

// CheckOptionFiles makes the agent report option files with which its server would start unsafely (R21), and refuse to
// restart that server. Call CheckOptionFiles before Run.
func CheckOptionFiles(a *Agent) {
	check := &optionfiles.Check{Server: a.server, Program: &a.program, Alarms: a.alarms, Log: a.log, Pace: a.contact.Rests}
	a.suspender.MayStart = check.Now
	a.loops = append(a.loops, check.Run)
}
