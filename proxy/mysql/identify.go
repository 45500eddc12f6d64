package mysql

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/series"
)

// Identity describes a server. An account needs no privilege to read these values.
type Identity struct {
	ServerID string // empty: unknown
	ReadOnly bool
	Instance string // hostname, port, datadir and on MySQL server_uuid, which tell servers with one server_id apart
}

const askIdentity = "SELECT CONCAT_WS(' ',@@server_id,@@read_only,@@hostname,@@port,@@datadir/*!80000 ,@@server_uuid*/)" // MariaDB skips this comment

// identify queries the server's identity. An ERR packet gives an empty Identity and no error,
// because the server is alive.
func identify(l *link.Link) (Identity, error) {
	row, err := askRow(l, askIdentity)
	if row == "" {
		return Identity{}, err
	}
	id, rest, _ := strings.Cut(row, " ")
	readOnly, instance, _ := strings.Cut(rest, " ")
	return Identity{ServerID: id, ReadOnly: !series.Writable(readOnly), Instance: instance}, nil
}

// askRow runs a query for one value on a probe's connection. An ERR packet gives "" and no error.
func askRow(l *link.Link, query string) (string, error) {
	if err := l.Write(packet.AppendQuery(nil, 0, query)); err != nil {
		return "", err
	}
	// The number of columns, the column, the end of the columns, the row, the end of the rows.
	var row [][]byte
	for i := range 5 {
		payload, _, err := l.ReadPayload(packet.MaxLoginPacket)
		switch {
		case err != nil:
			return "", err
		case len(payload) == 0:
			return "", fmt.Errorf("%w: an empty packet in the answer to a query", packet.ErrMalformed)
		case payload[0] == packet.HeadERR:
			return "", nil
		case i == 3:
			row = packet.SplitRow(payload)
		}
	}
	if len(row) != 1 {
		return "", fmt.Errorf("%w: a row of %d values instead of one", packet.ErrMalformed, len(row))
	}
	return string(row[0]), nil
}
