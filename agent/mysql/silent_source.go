package mysql

import "context"

// TendReceiver raises a replica's net timeout while its silent source answers logins, as during a search for a GTID, and restores
// it afterwards. If the source answers nothing and the receiver still waits, it restarts the receiver under lock, which must exclude
// changes of the server's role. Call it several times a second, from one goroutine. It does no I/O while State sees the receiver advance.
// On MariaDB it also deletes a kept relay log that is no longer needed (see Config.KeptRelayLog).
func TendReceiver(ctx context.Context, s *Server, lock func(context.Context) (held context.Context, release func(), err error)) error {
	return s.greeted().TendReceiver(ctx, lock)
}
