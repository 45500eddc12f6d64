package api

// AddressTry has the proxies' hosts check an address for some seconds, without taking it. It takes an AddressTryRequest.
// The answer is a ProxyListAnswer with their reports so far, so the caller repeats the request.
const AddressTry = "AddressTry"

// AddressTryRequest is the body of AddressTry.
type AddressTryRequest struct {
	Cluster string `json:"cluster"`
	Address string `json:"address"` // IP:port
}

// AddressOrder tells a proxy of a service address.
type AddressOrder struct {
	Address string   `json:"address"`         // IP:port
	Peers   []string `json:"peers,omitempty"` // the Own of each host that has reported
	Trial   bool     `json:"trial,omitempty"` // check it, and never take it

	Yields bool `json:"yields,omitempty"` // another fleet may have it: give it up whenever a machine that is no peer answers
}

// AddressState is what a proxy's host does about a service address.
type AddressState string

// The states of an AddressReport.
const (
	AddressChecking AddressState = "checking"
	AddressOutside  AddressState = "outside" // the host is in another network, or its proxy serves only loopback
	AddressUnfit    AddressState = "unfit"
	AddressStandby  AddressState = "standby" // keepalived would take it; in a trial, nothing speaks against that
	AddressHeld     AddressState = "held"
)

// AddressReport answers an AddressOrder.
type AddressReport struct {
	Address string       `json:"address"`
	State   AddressState `json:"state"`
	Fault   string       `json:"fault,omitempty"`  // why the host is unfit or outside, with the remedy
	Own     string       `json:"own,omitempty"`    // the host's IP address in that network
	Hears   []string     `json:"hears,omitempty"`  // the hosts whose VRRP packets arrive
	Holder  string       `json:"holder,omitempty"` // one of them that has the address
	Direct  string       `json:"direct,omitempty"` // the IP address of a recent client of port 3306, which bypasses the proxy
	No3306  string       `json:"no3306,omitempty"` // why port 3306 does not reach the proxy, although the edition says so
}
