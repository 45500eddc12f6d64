package mysql

import (
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Confirmed is the position up to which the clients of a host group got an OK for their commits. The zero value is ready for use.
type Confirmed = confirmed.Position

// noteCommit raises the confirmed position, just before the packet that ends a result goes to the client. The session still has
// its ticket, so the answer to a stop order covers the commit (R39).
func (x *exchange) noteCommit(b *backend.Conn, ok packet.OK, rows bool) {
	changed, open := x.InTx && b.ChangedRows || x.Info.Class >= sqltext.ClassDML && ok.Affected > 0, ok.Status&packet.StatusInTrans != 0
	b.ChangedRows = changed && open
	switch {
	case x.executed != nil:
		x.commit.Within(*x.executed)
	case !b.MariaDB || !x.mayCommit(): // a SET can bring the late report of a statement that failed
	case x.LastGTID != "":
		x.commit.Logged(x.LastGTID)
	case x.GTIDHidden:
		x.commit.Untold()
	case open, x.InTx && x.Info.NeverCommits:
	case b.Tracking.Proxy&packet.TrackLastGTID == 0,
		rows && ok.Status&packet.StatusStateChanged != 0, // an EOF packet has only that flag
		changed: // a routine may have turned the tracker off, and a server with an empty global list never turns it on
		x.commit.Untold()
	}
	x.LastGTID, x.GTIDHidden, x.executed = "", false, nil
}
