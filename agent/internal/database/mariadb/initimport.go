package mariadb

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// importGrants are the read-only privileges that Discover needs.
var importGrants = []string{"BINLOG MONITOR", "PROCESS", "REPLICA MONITOR"}

// writeImport writes the account for inspecting servers over the network, so that the agent's more powerful account
// stays local.
func writeImport(b *strings.Builder, p core.InitParams) {
	name := account{p.ImportUser, p.ImportHost}.String()
	fmt.Fprintf(b, "-- For zeroctl group import, which looks and changes nothing. Afterwards, on the primary: DROP USER IF EXISTS %s;\n", name)
	writeAccount(b, name, p.ImportPassword, " REQUIRE NONE")
	fmt.Fprintf(b, "GRANT %s ON *.* TO %s;\nGRANT SELECT ON mysql.event TO %s;\n", strings.Join(importGrants, ", "), name, name)
}
