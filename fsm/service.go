package fsm

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"slices"
)

const (
	maxServices = 1024
	maxTokens   = 32 // of one service, including the revoked ones
)

// Service is a destination of the traffic proxy.
type Service struct {
	Name    string
	Spec    ServiceSpec
	Tokens  []ServiceToken // oldest first
	Index   uint64         // of the last change
	Updated int64
	By      string
}

// ServiceSpec is the part of a service that PutService replaces. The leader validates it.
type ServiceSpec struct {
	Hosts    []ServiceHost
	Open     bool // tokens are not checked
	Draining bool
	Options  RelayOptions
}

// ServiceHost is the target for one field.
type ServiceHost struct {
	Field   string
	Host    string
	Service string
}

// RelayOptions are a service's limits, which only the proxies interpret.
type RelayOptions struct {
	Allow              []string
	ProxyProtocol      int
	MaxConnections     int
	BytesPerSecond     int64
	IdleTimeoutMs      int64
	HalfCloseTimeoutMs int64
}

// ServiceToken is one token of a service.
type ServiceToken struct {
	ID      string
	Digest  []byte
	Created int64
	Revoked bool
	Cut     bool // relays that used the token must end
}

// Services are the services, by name.
func (s *State) Services() []*Service { return all[Service](s.txn(), tableServices, nil) }

// Service is one service, nil when unknown.
func (s *State) Service(name string) *Service {
	return first[Service](s.txn(), tableServices, key(name))
}

// service returns a copy that the caller may change.
func (t *txn) service(name string) (*Service, *Refusal) {
	old := first[Service](t.Txn, tableServices, key(name))
	if old == nil {
		return nil, refuse(CodeKeyMissing, "no service %q: `zeroctl service list` shows them", name)
	}
	s := *old
	s.Tokens = slices.Clone(s.Tokens)
	return &s, nil
}

func (t *txn) putService(s *Service, by string) {
	s.Index, s.Updated, s.By = t.index, t.header.Time, by
	t.put(tableServices, s)
}

// sameDigest compares in constant time. An absent digest matches nothing.
func sameDigest(a, b []byte) bool {
	return len(a) == sha256.Size && subtle.ConstantTimeCompare(a, b) == 1
}

// addToken makes a token valid and returns its id.
func (t *txn) addToken(s *Service, id string, digest []byte) ([]byte, *Refusal) {
	if s.Spec.Open {
		return nil, refuse(CodeConflict, "service %s is open and checks no tokens: `zeroctl service put` with a token closes it", s.Name)
	}
	if i := slices.IndexFunc(s.Tokens, func(k ServiceToken) bool { return sameDigest(k.Digest, digest) }); i >= 0 {
		if s.Tokens[i].Revoked {
			return nil, refuse(CodeConflict, "this token was revoked as %s of service %s: use a new token", s.Tokens[i].ID, s.Name)
		}
		return []byte(s.Tokens[i].ID), nil
	}
	id = cmp.Or(id, fmt.Sprint("t", t.index))
	if slices.ContainsFunc(s.Tokens, func(k ServiceToken) bool { return k.ID == id }) {
		return nil, refuse(CodeConflict, "service %s already lists a token %s: choose another id", s.Name, id)
	}
	if len(s.Tokens) >= maxTokens {
		i := slices.IndexFunc(s.Tokens, func(k ServiceToken) bool { return k.Revoked })
		if i < 0 {
			return nil, refuse(CodeRateLimited, "service %s has %d valid tokens, which is the limit: revoke one first", s.Name, maxTokens)
		}
		s.Tokens = slices.Delete(s.Tokens, i, i+1)
	}
	s.Tokens = append(s.Tokens, ServiceToken{ID: id, Digest: digest, Created: t.header.Time})
	return []byte(id), nil
}

// PutService creates a service or replaces its spec. The result's data is the id of Token.
type PutService struct {
	Name    string
	Spec    ServiceSpec
	Token   []byte // digest of a token to add; may be empty
	Compare bool   // refuse unless the service has Index
	Index   uint64 // 0: the service does not exist
	By      string
}

func (*PutService) commandType() Type { return typePutService }

func (c *PutService) apply(t *txn) (id []byte, refusal *Refusal) {
	s, missing := t.service(c.Name)
	if missing != nil {
		s = &Service{Name: c.Name}
	}
	switch {
	case c.Compare && c.Index != s.Index:
		return nil, refuse(CodeConflict, "service %s was changed since it was read: try again", c.Name)
	case !c.Spec.Open && len(c.Token) == 0 && len(s.Tokens) == 0:
		return nil, refuse(CodeBadRequest, "service %s needs a token, unless it is open", c.Name)
	case missing != nil && t.count(tableServices, maxServices) >= maxServices:
		return nil, refuse(CodeRateLimited, "%d services exist, which is the limit: delete one first", maxServices)
	}
	s.Spec = c.Spec
	if len(c.Token) > 0 {
		if id, refusal = t.addToken(s, "", c.Token); refusal != nil {
			return nil, refusal
		}
	}
	t.putService(s, c.By)
	return id, nil
}

// DeleteService deletes a service with its tokens.
type DeleteService struct {
	Name string
}

func (*DeleteService) commandType() Type { return typeDeleteService }

func (c *DeleteService) apply(t *txn) ([]byte, *Refusal) {
	s, refusal := t.service(c.Name)
	if refusal != nil {
		return nil, refusal
	}
	t.drop(tableServices, s)
	return nil, nil
}

// AddServiceToken adds a token beside the others. The result's data is the token's id.
type AddServiceToken struct {
	Name   string
	ID     string // empty: derived from the log index
	Digest []byte
	By     string
}

func (*AddServiceToken) commandType() Type { return typeAddServiceToken }

func (c *AddServiceToken) apply(t *txn) ([]byte, *Refusal) {
	s, refusal := t.service(c.Name)
	if refusal != nil {
		return nil, refusal
	}
	id, refusal := t.addToken(s, c.ID, c.Digest)
	if refusal != nil {
		return nil, refusal
	}
	t.putService(s, c.By)
	return id, nil
}

// RevokeServiceToken revokes a token. A service without valid tokens refuses everybody.
type RevokeServiceToken struct {
	Name string
	ID   string
	Cut  bool
	By   string
}

func (*RevokeServiceToken) commandType() Type { return typeRevokeServiceToken }

func (c *RevokeServiceToken) apply(t *txn) ([]byte, *Refusal) {
	s, refusal := t.service(c.Name)
	if refusal != nil {
		return nil, refusal
	}
	i := slices.IndexFunc(s.Tokens, func(k ServiceToken) bool { return k.ID == c.ID })
	if i < 0 {
		// The id is not quoted, because an operator may have given the token itself.
		return nil, refuse(CodeKeyMissing, "service %s has no token with this id: `zeroctl service list` shows the ids", c.Name)
	}
	s.Tokens[i].Revoked, s.Tokens[i].Cut = true, s.Tokens[i].Cut || c.Cut
	t.putService(s, c.By)
	return nil, nil
}
