package api

import "time"

// Requests from an operator to a keeper, about the traffic proxy's services. Send the writes in a session.
const (
	ServiceList        = "ServiceList"        // ServiceListRequest, ServiceListAnswer
	ServicePut         = "ServicePut"         // ServicePutRequest, Written with the token's id
	ServiceDelete      = "ServiceDelete"      // ServiceRequest, Written
	ServiceTokenAdd    = "ServiceTokenAdd"    // ServiceTokenAddRequest, Written with the token's id
	ServiceTokenRevoke = "ServiceTokenRevoke" // ServiceTokenRevokeRequest, Written
)

// Written answers a write of services or tunnels.
type Written struct {
	Index uint64 `json:"index"`        // of the log entry
	ID    string `json:"id,omitempty"` // of the token or transfer that was added
}

// DefaultField names the host that serves all unknown fields.
const DefaultField = "default"

// ServiceSpec is the part of a service that ServicePut replaces.
type ServiceSpec struct {
	Name     string        `json:"name"`
	Hosts    []ServiceHost `json:"hosts"`
	Open     bool          `json:"open,omitempty"`     // tokens are not checked
	Draining bool          `json:"draining,omitempty"` // new connections are refused, and running relays continue
	RelayOptions
}

// ServiceHost is the target for one field.
type ServiceHost struct {
	Field   string `json:"field"`
	Host    string `json:"host"`    // a name or an IP address without brackets
	Service string `json:"service"` // a port's number or name, such as "80" or "http"
}

// RelayOptions are a service's limits. Each proxy applies them to its own connections.
type RelayOptions struct {
	Allow              []string `json:"allow,omitempty"`              // CIDRs of the permitted sources; none: all
	ProxyProtocol      int      `json:"proxyProtocol,omitempty"`      // version of the header for the target, 1 or 2; 0: no header
	MaxConnections     int      `json:"maxConnections,omitempty"`     // 0: only the proxy's own limit applies
	BytesPerSecond     int64    `json:"bytesPerSecond,omitempty"`     // in each direction, over all connections; 0: not throttled
	IdleTimeoutMs      int64    `json:"idleTimeoutMs,omitempty"`      // 0: the proxy's default
	HalfCloseTimeoutMs int64    `json:"halfCloseTimeoutMs,omitempty"` // 0: the proxy's default
}

// Service is a stored service. A service that is not open and has no valid token refuses everybody.
type Service struct {
	ServiceSpec
	Tokens  []ServiceToken `json:"tokens"`
	Index   uint64         `json:"index"` // of the last change
	Updated time.Time      `json:"updated"`
	By      string         `json:"by"` // the operator who made the last change
}

// ServiceToken is one token of a service. A revoked token stays listed until a new token needs its place.
type ServiceToken struct {
	ID      string    `json:"id"`
	Digest  []byte    `json:"digest,omitempty"` // only nodes receive it
	Created time.Time `json:"created"`
	Revoked bool      `json:"revoked,omitempty"`
	Cut     bool      `json:"cut,omitempty"` // relays that used the token must end
}

// Admits checks a token in constant time and returns its id. An open service admits every token, without an
// id. A nil service admits none.
func (s *Service) Admits(token string) (id string, ok bool) {
	digest := Digest(token)
	if s == nil {
		return "", false
	}
	if s.Open {
		return "", true
	}
	for _, t := range s.Tokens {
		if sameDigest(t.Digest, digest) && !t.Revoked {
			id, ok = t.ID, true
		}
	}
	return id, ok
}

// Host returns the host of a field, or else the host of DefaultField.
func (s *ServiceSpec) Host(field string) (host ServiceHost, ok bool) {
	for _, h := range s.Hosts {
		switch h.Field {
		case field:
			return h, true
		case DefaultField:
			host, ok = h, true
		}
	}
	return host, ok
}

// ServiceListRequest lists services by name.
type ServiceListRequest struct {
	Name string `json:"name,omitempty"` // only this service, or KeyMissing
	Page
}

// ServiceListAnswer answers ServiceList.
type ServiceListAnswer struct {
	Services []*Service `json:"services"`
	Next     string     `json:"next,omitempty"`
}

// ServicePutRequest creates a service or replaces its spec. The service keeps its tokens. A new service
// must be open or get a token.
type ServicePutRequest struct {
	ServiceSpec
	TokenDigest []byte  `json:"tokenDigest,omitempty"` // adds this token, unless the service has it
	IfIndex     *uint64 `json:"ifIndex,omitempty"`     // expected Service.Index, otherwise Conflict; 0: the service must not exist
}

// ServiceRequest names a service.
type ServiceRequest struct {
	Name string `json:"name"`
}

// ServiceTokenAddRequest adds a token. The other tokens stay valid. An open service refuses with Conflict.
type ServiceTokenAddRequest struct {
	Name   string `json:"name"`
	ID     string `json:"id,omitempty"` // empty: the keepers choose
	Digest []byte `json:"digest"`
}

// ServiceTokenRevokeRequest revokes a token at once. A second request can still cut the token's relays.
type ServiceTokenRevokeRequest struct {
	Name string `json:"name"`
	ID   string `json:"id"`
	Cut  bool   `json:"cut,omitempty"`
}
