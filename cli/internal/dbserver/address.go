package dbserver

import (
	"cmp"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/localnet"
	"github.com/zerokeeper/zero/transport/durable"
)

// ListenIP is the IP address at which the server must listen. In a container it is the host name.
func (s *Server) ListenIP() string { return cmp.Or(s.LocalIP, s.IP) }

// bindAddress is the bind_address that zero writes, or "" if the server keeps its own.
func (s *Server) bindAddress() string {
	if s.Bind != "" || s.Found.listensOn(s.ListenIP()) {
		return s.Bind
	}
	return everywhere(s.ListenIP())
}

func everywhere(ip string) string {
	if strings.Contains(ip, ":") {
		return "*"
	}
	return "0.0.0.0"
}

func (s *Server) bound() []string {
	return strings.Split(cmp.Or(s.bindAddress(), s.Found.Variables["bind_address"]), ",")
}

// Confined reports whether the server is bound to its IP address, and so cannot start without that.
func (s *Server) Confined() bool { return slices.Contains(s.bound(), s.ListenIP()) }

// Locate gives the server its host, which is a name or ip itself, and decides its bind_address. others are the host's further
// addresses. The server listens everywhere, so that it starts at any address, unless that would open it on a public one,
// or on one that its owner has left out.
func (s *Server) Locate(host string, ip netip.Addr, others []netip.Addr) {
	var bound []string
	if s.IP != "" {
		s.Bind, bound = s.bindAddress(), s.bound()
	} else if !s.Found.On("skip_networking") {
		bound = strings.Split(s.Found.Variables["bind_address"], ",")
	}
	former := s.ListenIP()
	s.IP, s.LocalIP = host, ip.String()
	if slices.ContainsFunc(bound, func(b string) bool { return slices.Contains([]string{"", "*", "::", everywhere(s.LocalIP)}, b) }) {
		return
	}
	selective := slices.ContainsFunc(bound, func(b string) bool { return !slices.Contains([]string{"127.0.0.1", "::1", "localhost"}, b) })
	exposed := slices.ContainsFunc(others, func(other netip.Addr) bool { return (other.Is4() || ip.Is6()) && (selective || localnet.Public(other)) })
	takesList := s.Found.Flavor() == mysql.MySQL || slices.Compare(s.Found.release(), []int{10, 11}) >= 0
	needsLoopback := !selective && !s.Found.Empty() // its clients may connect there
	switch {
	case !exposed, slices.Contains(bound, "0.0.0.0"), !takesList && needsLoopback:
		s.Bind = everywhere(s.LocalIP)
	case takesList:
		kept := slices.DeleteFunc(bound, func(b string) bool { return b == former || b == s.LocalIP })
		s.Bind = strings.Join(append(kept, s.LocalIP), ",")
	default:
		s.Bind = s.LocalIP
	}
}

var reportHost = regexp.MustCompile(`(?m)^report_host = \S+`)

// WriteAddress puts a changed address into the option files, and into the certificate if that is zero's.
func (s *Server) WriteAddress(ca Authority) error {
	_, err := os.Stat(s.file(certificateFile))
	if err == nil {
		err = s.writeCertificate(ca)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if bind := s.bindAddress(); bind != "" {
		if err := s.setOptions("bind_address = " + bind); err != nil {
			return err
		}
	}
	text, err := os.ReadFile(s.ManagedFile())
	if err != nil {
		return err
	}
	return durable.Write(s.ManagedFile(), reportHost.ReplaceAllLiteral(text, []byte("report_host = "+s.IP)), 0o644)
}
