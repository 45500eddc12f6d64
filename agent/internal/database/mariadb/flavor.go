package mariadb

import (
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// superWrites reports whether SUPER alone bypasses read_only.
func superWrites(v core.Version) bool { return !v.AtLeast(10, 11) }

// demotes reports whether CHANGE MASTER knows MASTER_DEMOTE_TO_SLAVE.
func demotes(v core.Version) bool { return v.AtLeast(10, 10) }

// truncating holds each series' first release in which init_rpl_role=SLAVE rolls back a crashed primary's uncommitted
// transactions (MDEV-33465). Later series always do so; unlisted earlier series never do.
var truncating = map[string]int{"10.6": 19, "10.11": 9, "11.1": 6, "11.2": 5, "11.4": 3, "11.5": 2}

func truncates(v core.Version) bool {
	first, known := truncating[fmt.Sprintf("%d.%d", v.Major, v.Minor)]
	return known && v.Patch >= first || v.AtLeast(11, 6)
}
