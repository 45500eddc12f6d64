package mariadb

import "github.com/zerokeeper/zero/agent/internal/database/core"

func listOf(s core.GTIDState) []core.GTID { return core.Entries(s.Set()) }
