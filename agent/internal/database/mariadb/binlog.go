package mariadb

import "context"

func (c *session) gtids(ctx context.Context) (binlogPos, binlogState, slavePos string, err error) {
	r, err := c.One(ctx, "read gtid positions",
		"SELECT @@global.gtid_binlog_pos AS b, @@global.gtid_binlog_state AS st, @@global.gtid_slave_pos AS s")
	return r["b"], r["st"], r["s"], err
}

// binlogPosition reads where the server's own binary log ends.
func (c *session) binlogPosition(ctx context.Context) (string, uint64, error) {
	return c.BinlogEnd(ctx, "SHOW MASTER STATUS")
}
