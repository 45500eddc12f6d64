package agent

import (
	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/memorytables"
	"github.com/zerokeeper/zero/agent/mysql"
)

// memoryTables opens that component for a primary, whose server it never asks.
func (r *rig) memoryTables() *memorytables.Tables {
	db, err := mysql.New(mysql.Config{Address: primary, User: "agent", Password: func() (string, error) { return "", nil }})
	ok(r.t, err)
	r.t.Cleanup(func() { ok(r.t, db.Close()) })
	return memorytables.Open(memorytables.Config{
		Server: (*database.Server)(db), Dir: r.dir, Alarms: r.alarms, Log: r.log,
		State: func() mysql.State { return mysql.State{Reachable: true, Started: 2000, Uptime: 1} },
		Place: func() memorytables.Place { return memorytables.Place{Primary: primary} },
	})
}
