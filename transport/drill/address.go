package drill

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// ownAddress belongs to the process, like the names that fail.
var ownAddress struct {
	sync.Mutex
	ip     netip.Addr
	looked time.Time
	found  []api.Finding
}

// ExpectAddress makes each Report of this process say if the host lacks the IP address by which the fleet knows it.
// It returns what they say now.
func ExpectAddress(ip netip.Addr) []api.Finding {
	ownAddress.Lock()
	ownAddress.ip, ownAddress.looked, ownAddress.found = ip, time.Time{}, nil
	ownAddress.Unlock()
	return lostAddress()
}

func lostAddress() []api.Finding {
	own := &ownAddress
	own.Lock()
	defer own.Unlock()
	if own.ip.IsValid() && time.Since(own.looked) >= DefaultEvery {
		own.looked = time.Now()
		if addresses, err := net.InterfaceAddrs(); err == nil { // otherwise the last look counts
			own.found = judgeAddress(own.ip, addresses)
		}
	}
	return slices.Clone(own.found)
}

func judgeAddress(ip netip.Addr, addresses []net.Addr) []api.Finding {
	var others []string
	for _, a := range addresses {
		switch n, ok := a.(*net.IPNet); {
		case ok && n.IP.Equal(ip.AsSlice()):
			return nil
		case ok && n.IP.IsGlobalUnicast():
			others = append(others, n.IP.String())
		}
	}
	f := finding.AddressChanged.New("its host no longer has the IP address %s, at which the other hosts look for it", ip)
	if len(others) == 1 {
		f = f.Advise("Run `zeroctl setup --address %s` on that host, or give it its address back.", others[0])
	}
	return []api.Finding{f}
}
