package receiver

import (
	"context"
	"net"
	"os"
	"strings"
	"time"
)

// nameLookup bounds the search for the host's domain, because mail must pass while DNS is down.
const nameLookup = time.Second

// hostName returns what `hostname -f` prints, or as much of it as is known. Tests replace it.
var hostName = func(ctx context.Context) string {
	name, err := os.Hostname()
	if err != nil || strings.Contains(name, ".") {
		return name
	}
	ctx, cancel := context.WithTimeout(ctx, nameLookup)
	defer cancel()
	full, err := (&net.Resolver{PreferGo: true}).LookupCNAME(ctx, name) // libc's lookup would skip /etc/hosts
	if err != nil {
		return name
	}
	return strings.TrimSuffix(full, ".")
}

// greeting returns the argument of EHLO. Many mail servers refuse a name without a domain, and SMTP wants the IP address
// in brackets from a host that has none.
func greeting(name string, local net.Addr) string {
	first, domain, _ := strings.Cut(name, ".")
	tcp, known := local.(*net.TCPAddr)
	switch {
	case domain != "" && first != "localhost", !known:
		return name
	case tcp.IP.To4() == nil:
		return "[IPv6:" + tcp.IP.String() + "]"
	}
	return "[" + tcp.IP.String() + "]"
}
