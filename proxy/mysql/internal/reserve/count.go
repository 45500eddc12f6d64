package reserve

import (
	"fmt"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Need is what a connection is for. Its value is the number of quarters of the reserve that it leaves free.
type Need int

const (
	// New is a new session, or a connection that sessions share.
	New Need = 4
	// Move is a session that has had a connection. A new primary may have a few more connections than the old one.
	Move Need = 3
	// Commit is the proxy's own work for the commits of admitted sessions.
	Commit Need = 2
)

const (
	// size is the reserve of all but small servers.
	size = 12
	// usual is about what replicas and the agent have open. A small server's reserve is a third of the rest.
	usual = 8
)

// Count is what a server has said about its connections.
type Count struct {
	Max  int    // max_connections
	Open int    // Threads_connected, without the connection that asked
	ID   uint32 // of that connection
}

// Read asks for a Count, which takes no privilege. SHOW GLOBAL STATUS would add up the counters of all sessions.
func Read(b *backend.Conn, timeout time.Duration) (Count, error) {
	if err := b.ReadWithin(timeout); err != nil {
		return Count{}, err
	}
	queries := packet.AppendQuery(nil, b.Caps, "SHOW SESSION STATUS LIKE 'Threads_connected'")
	queries = packet.AppendQuery(queries, b.Caps, "SELECT 'max_connections',@@global.max_connections LIMIT 1")
	if err := b.Write(queries); err != nil {
		return Count{}, err
	}
	open, err := readNumber(b)
	if err != nil {
		return Count{}, err
	}
	most, err := readNumber(b)
	return Count{Max: most, Open: open - 1, ID: b.ThreadID}, err
}

// readNumber reads one row with a name and a value.
func readNumber(b *backend.Conn) (int, error) {
	_, rows, err := b.ReadRows(2)
	row, err := backend.OnlyRow(rows, err)
	if err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(string(row[1]))
	if err != nil {
		return 0, fmt.Errorf("%w: %s is no number", packet.ErrMalformed, row[0])
	}
	return n, nil
}

// room is how many more connections fitted, at least, when the server gave out id. It is negative above the limit.
func (c Count) room(need Need, id uint32) int {
	if c == Unlimited {
		return c.Max
	}
	reserve := min(size, (c.Max-usual)/3)
	free := max(reserve*int(need)/int(New), 1)
	return c.Max - free - c.Open - max(distance(c.ID, id), 0)
}

// distance is how many ids later b is than a. Ids wrap around.
func distance(a, b uint32) int { return int(int32(b - a)) }
