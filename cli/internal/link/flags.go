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

// Name is the function Name for a daemon that may have an identity. Without --name it keeps the name in its certificate,
// because the keepers would refuse it under its host's new name. OpenTrust reports an identity that cannot be read.
func (n Network) Name(flag, dataDir string) (string, error) {
	if flag == "" && n.LoadTrust(dataDir) == nil {
		if own, enrolled := n.Trust.Identity(); enrolled {
			return own.Name, nil
		}
	}
	return Name(flag)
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
