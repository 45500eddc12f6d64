package mysql

import (
	"bytes"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/markers"
)

// A dump of all databases takes their list from SHOW DATABASES. An application's account can neither dump the markers' routines
// nor load any of that database, so its list leaves them out. An account that sees mysql.user dumps whole servers, and needs them.
const (
	showDatabases  = "SHOW DATABASES"
	withoutMarkers = " WHERE `Database`<>_ascii'" + markers.Database + "' OR EXISTS" +
		" (SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA=_ascii'mysql' AND TABLE_NAME=_ascii'user')"
)

// listsDatabases reports whether the command is SHOW DATABASES as dumps send it.
func (x *exchange) listsDatabases() bool {
	return x.Info.Announces && x.Cmd.Complete && x.Cmd.Code() == packet.ComQuery && bytes.EqualFold(x.Text(), []byte(showDatabases))
}
