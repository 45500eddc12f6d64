package serviceaddress

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	socketPath = "/run/zeroaddress.sock"
	// callTimeout and maxMessage bound one wish or answer.
	callTimeout = time.Second
	maxMessage  = 64 << 10
)

// wish is what a proxy tells the service in each round.
type wish struct {
	Orders  []api.AddressOrder `json:"orders"`
	Own     netip.Addr         `json:"own"`     // the advertised IP address, if it is one
	Fitness byte               `json:"fitness"` // 0: it takes no clients, so another host should have the address

	Redirect      bool `json:"redirect"`      // give port 3306 to the proxy's hiddenPort
	BesidePrimary bool `json:"besidePrimary"` // this host has a primary, so an unused address belongs elsewhere
}

type answer struct {
	Reports   []api.AddressReport `json:"reports"`
	Passable  bool                `json:"passable"`  // this host has the address, and another could take it
	Outranked bool                `json:"outranked"` // and should
	Misplaced bool                `json:"misplaced"` // or should if it stays unused, because that host has no primary

	KnowsRedirect bool `json:"knowsRedirect"`
}

func exchange(w wish) (a answer, _ error) {
	conn, err := net.DialTimeout("unix", socketPath, callTimeout)
	if err != nil {
		return a, err
	}
	defer conn.Close()
	if err := errors.Join(conn.SetDeadline(time.Now().Add(2*callTimeout)), json.NewEncoder(conn).Encode(w)); err != nil {
		return a, err
	}
	err = json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&a)
	return a, err
}

// Try is api.AddressTry for a host whose proxy does not call the service. It returns the report so far, so the caller repeats it.
func Try(address string) (api.AddressReport, error) {
	a, err := exchange(wish{Orders: []api.AddressOrder{{Address: address, Trial: true}}})
	if err != nil || len(a.Reports) == 0 || a.Reports[0].Address != address {
		return api.AddressReport{Address: address, State: api.AddressChecking}, err
	}
	return a.Reports[0], nil
}

func (w wish) greeting() greeting {
	return greeting{fitness: w.Fitness, besidePrimary: w.BesidePrimary}
}
