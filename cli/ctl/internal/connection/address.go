package connection

import (
	"fmt"
	"net"
	"strconv"
)

// DefaultKeeper is where a keeper of this host listens.
const DefaultKeeper = "127.0.0.1:7001"

// MaxKeepers bounds --keepers.
const MaxKeepers = 32

// CheckAddress requires the form host:port.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return fmt.Errorf("%q is no address: want host:port, e.g. %s", address, DefaultKeeper)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("%q is no address: the port is a number from 1 to 65535", address)
	}
	return nil
}
