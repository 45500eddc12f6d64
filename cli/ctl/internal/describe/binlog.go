package describe

import (
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// Binlog shows a position with the names that it has on the server.
func Binlog(t *text.Writer, b *api.Binlog) {
	if CommonOf(b.GTIDBinlogPos, b.GTIDSlavePos, b.GTIDIOPos).IsMySQL() {
		t.Fields(slices.Concat([]string{"position", binlogPosition(b)},
			setFields("logged", b.GTIDBinlogPos), setFields("gtid_executed", b.GTIDSlavePos), setFields("received", b.GTIDIOPos))...)
		return
	}
	t.Fields("position", binlogPosition(b),
		"gtid_binlog_pos", b.GTIDBinlogPos, "gtid_binlog_state", b.GTIDBinlogState,
		"gtid_slave_pos", b.GTIDSlavePos, "gtid_io_pos", b.GTIDIOPos)
}

// binlogPosition is file and offset.
func binlogPosition(b *api.Binlog) string {
	if b.File == "" {
		return "none"
	}
	return b.File + ":" + strconv.FormatUint(b.Position, 10)
}
