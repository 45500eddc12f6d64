package api

// Requests from an operator to a keeper.
const (
	ProxyList     = "ProxyList"
	ProxyActivate = "ProxyActivate"
	ProxyDrop     = "ProxyDrop"
)

// Requests from a proxy to a keeper.
const (
	ProxyRegister   = "ProxyRegister"
	ProxyUnregister = "ProxyUnregister"
)

// Orders from the leader to a proxy.
const (
	ActivateProxy   = "ActivateProxy"
	UnregisterProxy = "UnregisterProxy"
)

// Proxy is a proxy as the keepers know it.
type Proxy struct {
	ID          string     `json:"id"`
	Cluster     string     `json:"cluster"`
	Address     string     `json:"address"`
	Status      string     `json:"status"`
	ConfVersion string     `json:"confVersion"`
	ConfError   string     `json:"confError,omitempty"`
	Version     string     `json:"version"`
	Connected   bool       `json:"connected"`
	SystemInfo  SystemInfo `json:"systemInfo"`
	AgeMS       int64      `json:"ageMs"` // since the last heartbeat; -1: this leader has received none

	// InstanceOf names the proxy if this is one of its further processes during a reload.
	InstanceOf string `json:"instanceOf,omitempty"`

	ServiceAddress *AddressReport `json:"serviceAddress,omitempty"`
	Behind         string         `json:"behind,omitempty"`     // host:port of a load balancer or Service in front of the proxy
	ReaderPort     int            `json:"readerPort,omitempty"` // for read-only sessions; 0: it is not open

	Accounts string `json:"accounts,omitempty"` // of a local proxy: see Identity
}

// ProxyListRequest lists proxies.
type ProxyListRequest struct{ Page }

// ProxyListAnswer answers ProxyList.
type ProxyListAnswer struct {
	Proxies []Proxy `json:"proxies"`
	Next    string  `json:"next,omitempty"`
}

// ProxyRef names a proxy by id.
type ProxyRef struct {
	ID     string `json:"id"`
	Reason string `json:"reason,omitempty"`
	Force  bool   `json:"force,omitempty"`
}

// Statuses of a proxy.
const (
	StatusReady = "ready"
	StatusUp    = "up"
	StatusLost  = "lost"
	StatusUnreg = "unreg"
)

// ProxyRegisterRequest registers the proxy that Hello introduced.
type ProxyRegisterRequest struct {
	ClusterName string `json:"clusterName,omitempty"`
	Address     string `json:"address,omitempty"` // its MySQL port
	Version     string `json:"version,omitempty"`
}

// ProxyUnregisterRequest takes the proxy off the list.
type ProxyUnregisterRequest struct {
	Reason string `json:"reason"`
	Force  bool   `json:"force,omitempty"` // even if no other proxy is up
	// Released means that the proxy gave up its lease and sends no write until it is activated (R5). Otherwise
	// the answer waits for the lease to expire.
	Released bool `json:"released,omitempty"`
	// Confirmed covers the commits since the last heartbeat. The pointer keeps the request comparable.
	Confirmed *ConfirmedByGroup `json:"confirmed,omitempty"`
}

// UnregisterProxyRequest tells a proxy that it is off the list.
type UnregisterProxyRequest struct {
	Reason string `json:"reason"`
}

// ActivateProxyRequest tells a proxy to fetch its configuration and serve.
type ActivateProxyRequest struct{}
