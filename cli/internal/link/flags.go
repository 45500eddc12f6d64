package link

import (
	"fmt"
	"net"
	"os"
)

// Name returns the name under which a daemon introduces itself: the value of --name, or else the host's name.
func Name(flag string) (string, error) {
	if flag != "" {
		return flag, nil
	}
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("--name is needed: this host does not know its own: %w", err)
	}
	return name, nil
}

// CheckKeepers refuses an entry of --keepers that is not host:port.
func CheckKeepers(flag []string) error {
	for _, k := range flag {
		if _, port, err := net.SplitHostPort(k); err != nil || port == "" {
			return fmt.Errorf("--keepers: %q: want host:port", k)
		}
	}
	return nil
}
