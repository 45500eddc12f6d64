package exchange

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const maxName = 128 // bytes of a proxy's or a host's name

// refusal is an error that a retry does not cure.
type refusal struct {
	info    string // for the caller, in the words of a Zabbix server
	cause   string // for the operator; empty if info says it all
	missing bool   // nothing has the caller's name
}

func (r *refusal) Error() string {
	if r.cause != "" {
		return r.cause
	}
	return r.info
}

func refused(err error) bool {
	_, ok := errors.AsType[*refusal](err)
	return ok
}

// failure is the answer for an error. A caller learns nothing about the keepers' addresses or files.
func failure(err error) *zabbix.Message {
	if r, ok := errors.AsType[*refusal](err); ok {
		return &zabbix.Message{Response: zabbix.Failed, Info: r.info}
	}
	return &zabbix.Message{Response: zabbix.Failed, Info: "the keeper cannot serve this request now; see its log"}
}

// caller is the other end of a connection.
type caller struct {
	address     netip.Addr
	certificate *x509.Certificate // verified; nil without TLS
}

func callerAt(remote net.Addr) caller {
	tcp, _ := remote.(*net.TCPAddr) // any other kind gives the zero address, which no list allows
	return caller{address: tcp.AddrPort().Addr().Unmap().WithZone("")}
}

func (c caller) String() string {
	if !c.address.IsValid() {
		return ""
	}
	return c.address.String()
}

func allows(prefixes []string, address netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(text string) bool {
		prefix, err := netip.ParsePrefix(text)
		return err == nil && prefix.Contains(address)
	})
}

// proxy returns the active proxy that the caller claims to be, or a refusal.
func (c caller) proxy(state *fsm.State, name string) (*fsm.MonitorProxy, error) {
	const notAllowed = "connection is not allowed"
	if name == "" {
		return nil, &refusal{info: "missing name of proxy"}
	}
	if err := checkName(strings.ReplaceAll(name, "#", "_")); err != nil { // the protocol's manual has "Proxy #12"
		return nil, &refusal{info: fmt.Sprintf("invalid proxy name %.128q: %v", name, err)}
	}
	switch p := state.MonitorProxy(name); {
	case p == nil:
		return nil, &refusal{info: fmt.Sprintf("proxy %q not found", name), missing: true}
	case p.Address != "":
		return nil, &refusal{info: fmt.Sprintf("proxy %q is configured for passive mode", name)}
	case !allows(p.Allow, c.address):
		return nil, &refusal{info: notAllowed, cause: fmt.Sprintf("%s is not on the proxy's allow-list", c)}
	case p.Subject == "":
		return p, nil
	case c.certificate == nil:
		return nil, &refusal{info: notAllowed, cause: fmt.Sprintf("%s showed no certificate; set TLSConnect=cert on the proxy", c)}
	default:
		if err := auth.CheckSubject(c.certificate, p.Subject); err != nil {
			return nil, &refusal{info: notAllowed, cause: fmt.Sprintf("%s: %v", c, err)}
		}
		return p, nil
	}
}

// host returns a host for which the caller may act as agent or sender, or a refusal.
func (c caller) host(state *fsm.State, name string) (*fsm.MonitorHost, error) {
	var cause string
	h := state.MonitorHost(name)
	switch {
	case h == nil:
		cause = fmt.Sprintf("host %.128q not found", name)
	case h.Own:
		cause = "only the keepers write this host's values"
	case h.Proxy != "":
		cause = fmt.Sprintf("the host belongs to proxy %q; send to that proxy", h.Proxy)
	case !allows(h.Allow, c.address):
		cause = fmt.Sprintf("%s is not on the host's allow-list", c)
	case h.Disabled:
		return nil, &refusal{info: fmt.Sprintf("host [%s] not monitored", name), cause: "the host is disabled"}
	default:
		return h, nil
	}
	return nil, &refusal{info: fmt.Sprintf("host [%.128s] not found", name), cause: cause, missing: h == nil}
}

func checkName(name string) error {
	if len(name) > maxName {
		return fmt.Errorf("name is too long (max %d characters)", maxName)
	}
	for _, r := range name {
		letter := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
		digit := '0' <= r && r <= '9'
		if !letter && !digit && !strings.ContainsRune(". _-", r) {
			return fmt.Errorf("name contains invalid character %q", r)
		}
	}
	return nil
}
