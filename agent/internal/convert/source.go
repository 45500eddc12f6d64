package convert

import (
	"net"
	"strconv"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// Source returns the host and port at which replication reaches a datasource.
func Source(d api.Datasource) (mysql.Source, error) {
	host, text, err := net.SplitHostPort(d.Address)
	if err != nil {
		return mysql.Source{}, api.Errorf(api.BadRequest, "the primary's address %q: %v", d.Address, err)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return mysql.Source{}, api.Errorf(api.BadRequest, "the primary's address %q has no port", d.Address)
	}
	return mysql.Source{Host: host, Port: uint16(port)}, nil
}
